package engage.android

import engage.EngageClient
import engage.ExtendedApp
import engage.State
import engage.Store
import org.json.JSONObject
import java.util.concurrent.ConcurrentHashMap
import java.util.concurrent.CopyOnWriteArrayList

/** Another device of the user, which runs the Kotlin client with its own views. It acks nothing by itself. */
class Desktop(private val user: String) :
    ExtendedApp,
    Store,
    AutoCloseable {
    private val stored = ConcurrentHashMap<String, String>()
    val views = ConcurrentHashMap<String, JSONObject>()
    val errors = CopyOnWriteArrayList<String>()

    // Apps often configure a URL with a trailing slash.
    val client = EngageClient("${Harness.call("url")}/", user, JSONObject(), this, this)

    @Volatile var state = State.OFFLINE

    @Volatile var isAllowed = true

    @Volatile var getToken: () -> String = { Harness.call("token", user, user) as String }

    override fun get(key: String): String? = stored[key]

    override fun put(key: String, value: String) {
        stored[key] = value
    }

    override fun token(): String = getToken()

    override fun canShow(offer: JSONObject): Boolean = isAllowed

    override fun show(offer: JSONObject) {
        views[offer.getString("id")] = offer
    }

    override fun notice(notice: JSONObject) = show(notice)

    override fun change(offer: JSONObject, message: JSONObject) = show(offer)

    override fun hide(offer: JSONObject) {
        views.remove(offer.getString("id"))
    }

    override fun stateChanged(state: State) {
        this.state = state
    }

    override fun error(code: String, message: String) {
        errors.add("$code: $message")
    }

    override fun close() {
        client.close().get()
        check(errors.isEmpty()) { "the desktop reported $errors" }
    }
}
