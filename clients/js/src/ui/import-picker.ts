/** Imports the picker for the npm entry. The app's bundler makes it a separate chunk. */
export const importPicker = (): Promise<typeof import("../picker/index.ts")> => import("../picker/index.ts");
