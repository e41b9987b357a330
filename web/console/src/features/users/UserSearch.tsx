import { useQuery } from "@tanstack/react-query";
import { type ReactNode, type SyntheticEvent, useState } from "react";
import { Link, useNavigate } from "react-router";
import { api, bodyOf } from "@/api/client";
import { userPath } from "@/lib/paths";
import { Button } from "@/ui/Button";
import { TextField } from "@/ui/Field";
import { ErrorNotice } from "@/ui/Notice";
import { Card } from "@/ui/Page";

export function UserSearch(): ReactNode {
  const navigate = useNavigate();
  const [text, setText] = useState("");
  function submit(event: SyntheticEvent): void {
    event.preventDefault();
    void navigate(userPath(text));
  }
  return (
    <form className="row" onSubmit={submit}>
      <TextField
        type="search"
        label="User ID"
        hideLabel
        placeholder="Full or partial user ID"
        autoCapitalize="off"
        required
        value={text}
        onChange={setText}
      />
      <Button type="submit">Find</Button>
    </form>
  );
}

/** Lists the users whose ID contains `text`. The search scans every shard, so it is not polled. */
export function MatchingUsers({ text }: { text: string }): ReactNode {
  const { data, error } = useQuery({
    queryKey: ["users", text, "matches"],
    queryFn: ({ signal }) => bodyOf(api.GET("/v1/users", { params: { query: { contains: text.trim() } }, signal })),
    refetchOnWindowFocus: false,
  });
  if (!data?.users.length) return <ErrorNotice error={error} />;
  return (
    <Card title="Matching users" description={data.more && "More users match. Type more of the ID to find them."}>
      <ul>
        {data.users.map((user) => (
          <li key={user}>
            <Link to={userPath(user)}>{user}</Link>
          </li>
        ))}
      </ul>
    </Card>
  );
}
