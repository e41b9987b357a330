/** A part of the payload, with its path in the request and a function that replaces it. */
export interface Binding<T> {
  value: T;
  path: string;
  set: (value: T) => void;
}

export const PAYLOAD_PATH = "engagement.payload";

export function bindPayload<T>(value: T, set: (value: T) => void = () => {}): Binding<T> {
  return { value, path: PAYLOAD_PATH, set };
}

/** Returns a copy with `changes`. A change to `undefined` removes the field. */
export function patch<T extends object>(value: T, changes: NoInfer<Partial<T>>): T {
  return Object.fromEntries(Object.entries({ ...value, ...changes }).filter(([, field]) => field !== undefined)) as T;
}

export function at<T extends object, Key extends keyof T & string>(parent: Binding<T>, key: Key): Binding<T[Key]> {
  return {
    value: parent.value[key],
    path: `${parent.path}.${key}`,
    set: (value) => parent.set(patch(parent.value, { ...parent.value, [key]: value })),
  };
}

export function itemsOf<T>({ value: list, path, set }: Binding<T[]>): Binding<T>[] {
  return list.map((value, index) => ({ value, path: `${path}[${index}]`, set: (item) => set(list.with(index, item)) }));
}

/** Binds a list that is left out of the payload while it is empty. */
export function optionalList<T>({ value = [], path, set }: Binding<T[] | undefined>): Binding<T[]> {
  return { value, path, set: (list) => set(list.length > 0 ? list : undefined) };
}

/** Binds an object that is left out of the payload while it has no fields. */
export function optionalObject<T extends object>({ value, path, set }: Binding<T | undefined>): Binding<T> {
  return { value: value ?? ({} as T), path, set: (next) => set(Object.keys(next).length > 0 ? next : undefined) };
}
