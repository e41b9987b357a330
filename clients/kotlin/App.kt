// The interfaces that an app implements for EngageClient.
package engage

import org.json.JSONObject

/** Durable storage, such as SharedPreferences with `commit()`. */
interface Store {
    fun get(key: String): String?

    fun put(key: String, value: String)
}

enum class State { OPEN, OFFLINE, CLOSED }

/** The result of a request for a campaign. The cause of `FAILED` is reported as an error. */
enum class RequestResult { OFFERED, COMPLETED, UNAVAILABLE, FAILED }

/** An app that shows one delivery at a time. All calls come from the client's own thread. */
interface App {
    /** Returns a token for the client's user, or null if the user is signed out. It may block or throw. */
    fun token(): String?

    /** Called just before a view opens. Call `look` on the client when the result changes. */
    fun canShow(offer: JSONObject): Boolean

    /** Shows an offer. Call `finish` on the client when its view has closed. */
    fun show(offer: JSONObject)

    /** Applies an `update` or `progress` message to the open view. `offer` already includes the change. */
    fun change(offer: JSONObject, message: JSONObject)

    fun hide(offer: JSONObject)

    fun stateChanged(state: State)

    fun error(code: String, message: String)
}

/** An app that gets notices and deferral, and can have several views open. README.md lists all differences. */
interface ExtendedApp : App {
    /** Shows a notice soon, or discards it. Call `seen` on the client once it is shown (C34). */
    fun notice(notice: JSONObject)
}
