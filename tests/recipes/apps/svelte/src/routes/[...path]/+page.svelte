<script>
import { goto } from "$app/navigation";
import { page } from "$app/state";
import { changeUser, titleOf } from "../../../../session.js";

let user = $state("");
</script>

<h1>{titleOf(page.url.pathname)}</h1>
<a href="/">Home</a> <a href="/reports">Reports</a>
<input bind:value={user} aria-label="User ID" />
<button onclick={() => changeUser(user).then(goto)}>Sign in</button>
<button onclick={() => changeUser("").then(goto)}>Sign out</button>
<button data-engage-request="feedback">Feedback</button>
