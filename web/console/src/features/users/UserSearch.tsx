import { useQuery } from "@tanstack/react-query";
import { type ReactNode, type SyntheticEvent, useState } from "react";
import { useNavigate } from "react-router";
import { attributesQuery } from "@/features/targeting/attributes";
import { userPath } from "@/lib/paths";
import { Button } from "@/ui/Button";
import { Select, TextField } from "@/ui/Field";

/** Without an attribute, a search covers IDs, email addresses and names. */
export interface Search {
  text: string;
  attribute: string;
}

export function UserSearch({ initial = { text: "", attribute: "" } }: { initial?: Search }): ReactNode {
  const navigate = useNavigate();
  const [text, setText] = useState(initial.text);
  const [attribute, setAttribute] = useState(initial.attribute);
  const inUse = useQuery(attributesQuery).data?.attributes.map(({ name }) => name) ?? [];
  const names = [...new Set([initial.attribute, ...inUse])].filter(Boolean);
  function submit(event: SyntheticEvent): void {
    event.preventDefault();
    void navigate(attribute ? `/users?${new URLSearchParams({ attribute, text })}` : userPath(text));
  }
  return (
    <form className="row user-search" onSubmit={submit}>
      <Select<string>
        label="Search in"
        hideLabel
        options={[["", "ID, email or name"], ...names.map((name) => [name, name] as const)]}
        value={attribute}
        onChange={setAttribute}
      />
      <TextField
        type="search"
        label="Search users"
        hideLabel
        placeholder="Search users"
        autoCapitalize="off"
        required
        pattern=".*\S.*"
        value={text}
        onChange={setText}
      />
      <Button type="submit">Find</Button>
    </form>
  );
}
