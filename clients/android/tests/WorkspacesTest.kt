package engage.android

import engage.State
import org.json.JSONObject
import org.junit.Assert.assertEquals
import org.junit.Test

private const val BANNER = "{kind: banner, title: '{{account.id}} is on trial'}"
private const val QUESTION = """{kind: survey, where: '/Feedback',
    questions: [{id: reason, type: text, title: 'How is {{account.id}}?'}]}"""

/** `refreshToken` after a switch of workspace, in the library and in the Kotlin client. */
class WorkspacesTest : Phone() {
    @Volatile private var account = "acme"

    /** Each token has another `exp`. */
    private var lifeSeconds = 3600

    @Test
    fun `a settled banner leaves, and a waiting survey is answered for the new account`() {
        putPersonalized("$user-trial", BANNER)
        putPersonalized(user, QUESTION)
        getToken = { nextToken() }
        start()
        waitForText("acme is on trial")
        waitForState("completed", "$user-trial")
        waitForDeferral()

        account = "bigco"
        engage.refreshToken()
        waitForNoView()
        engage.setScreen("Feedback")
        waitForText("How is bigco?")
        Harness.call("fill", page.id, "Fine")
        tap("Send")
        assertAnsweredFor("bigco")
    }

    @Test
    fun `an app's own survey gets the new account's values and tags`(): Unit = withDesktop { desktop ->
        putPersonalized(user, QUESTION)
        until("the survey is for acme") { "How is acme?" in desktop.views[user].toString() }

        account = "bigco"
        desktop.client.refreshToken()
        until("the survey is for bigco") { "How is bigco?" in desktop.views[user].toString() }
        desktop.client.ack(desktop.views.getValue(user), 1, JSONObject().put("reason", "Fine"))
        assertAnsweredFor("bigco")
    }

    @Test
    fun `an app's settled view leaves only if it depends on changed tags`(): Unit = withDesktop { desktop ->
        val (confirmed, unconfirmed, started) = listOf("confirmed", "unconfirmed", "started").map { "$user-$it" }
        for (id in listOf(confirmed, unconfirmed, started)) putPersonalized(id, BANNER)
        publish("Paid")
        until("the desktop shows all") { desktop.views.size == 4 }
        desktop.client.markStarted(desktop.views.getValue(started))
        for (id in listOf(confirmed, started, "Paid")) {
            desktop.client.ack(desktop.views.getValue(id), 0)
            waitForState("completed", id)
        }
        desktop.client.refreshToken().get()
        until("the desktop has reconnected") { desktop.state == State.OPEN }
        assertEquals(setOf(confirmed, unconfirmed, started, "Paid"), desktop.views.keys)

        // In the background, an ack stays in the outbox until the next hello.
        desktop.client.background()
        desktop.client.ack(desktop.views.getValue(unconfirmed), 0)
        waitForState("completed", unconfirmed)
        account = "bigco"
        desktop.client.refreshToken()
        desktop.client.foreground().get()
        until("the desktop has reconnected") { desktop.state == State.OPEN }
        assertEquals(setOf(started, "Paid"), desktop.views.keys)
    }

    @Test
    fun `a reconnect fetches the values again only for a view that depends on tags`(): Unit = withDesktop { desktop ->
        val plain = "$user-plain"
        val engagement = "engagement: {payload: {title: '{{seats}} seats'}}"
        api("PATCH", "/v1/users/$user/attributes", "{seats: 3, name: $user}")
        api("PUT", "/v1/campaigns/$plain", "{$engagement, audience: {match: {name: $user}}, personalize: [seats]}")
        api("PUT", "/v1/campaigns/$user", "{$engagement, audience: {tags: {user: [$user]}}, personalize: [seats]}")
        until("the desktop shows both") { desktop.views.size == 2 }

        // Like a lost replacement, this leaves the device with outdated values of the current revision.
        api("PATCH", "/v1/users/$user/attributes", "{seats: 4}")
        desktop.client.refreshToken()
        until("the view has the current values") { "4 seats" in desktop.views[user].toString() }
        assertEquals("3 seats", desktop.views.getValue(plain).getJSONObject("payload")["title"])
    }

    @Synchronized
    private fun nextToken() = Harness.call("token", user, user, account, lifeSeconds++) as String

    private fun withDesktop(test: (Desktop) -> Unit) = Desktop(user).use { desktop ->
        desktop.getToken = ::nextToken
        desktop.client.foreground()
        test(desktop)
    }

    private fun putPersonalized(id: String, payload: String) = api(
        "PUT",
        "/v1/campaigns/$id",
        "{engagement: {payload: $payload}, audience: {tags: {user: [$user]}}, personalize: ['account.id']}",
    )

    private fun assertAnsweredFor(expected: String) {
        until("the answer is stored") { "Fine" in Harness.call("responses", user) as String }
        val response = JSONObject(Harness.call("responses", user) as String)
        assertEquals(expected, response.getJSONObject("attributes")["account.id"])
    }
}
