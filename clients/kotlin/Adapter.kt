// Connects the client to the conformance suite. tests/conformance/README.md describes the commands and events.
package engage

import org.json.JSONArray
import org.json.JSONObject
import java.io.File
import java.net.URLEncoder
import java.nio.file.Files
import java.nio.file.StandardCopyOption
import java.util.concurrent.ConcurrentHashMap
import kotlin.system.exitProcess

private class FileStore(private val folder: String) : Store {
    private fun file(key: String) = File(folder, URLEncoder.encode(key, "UTF-8"))
    override fun get(key: String) = file(key).takeIf { it.exists() }?.readText()
    override fun put(key: String, value: String) {
        val temporary = file("$key.new").apply { writeText(value) }
        Files.move(temporary.toPath(), file(key).toPath(), StandardCopyOption.ATOMIC_MOVE)
    }
}

private fun emit(event: String, fields: JSONObject = JSONObject()) =
    println(JSONObject(fields.toString()).put("event", event))

private open class Adapter(private val tokenFile: String) : App {
    val offers = ConcurrentHashMap<String, JSONObject>()

    @Volatile var heldBack = listOf<String>()
    override fun token() = File(tokenFile).readText()
    override fun canShow(offer: JSONObject) = offer.getString("id") !in heldBack
    override fun show(offer: JSONObject) {
        offers[offer.getString("id")] = offer
        emit("show", offer)
    }
    override fun change(offer: JSONObject, message: JSONObject) = emit("update", offer)
    override fun hide(offer: JSONObject) = emit("hide", offer)
    override fun stateChanged(state: State) = emit("state", JSONObject().put("state", state.name.lowercase()))
    override fun error(code: String, message: String) =
        emit("error", JSONObject().put("code", code).put("message", message))
}

private class ExtendedAdapter(tokenFile: String) :
    Adapter(tokenFile),
    ExtendedApp {
    override fun notice(notice: JSONObject) = emit("notice", notice.pick("id", "payload"))
}

/** With the argument `basic`, the app is a plain [App]. */
fun main(args: Array<String>) {
    val isBasic = "basic" in args
    val extensions = mutableListOf("hold_back", "errors", "requests", "events")
    if (!isBasic) extensions += listOf("notices", "quotas", "deferral")
    var client: EngageClient? = null
    var adapter = Adapter("")
    for (line in generateSequence(::readlnOrNull)) {
        val command = JSONObject(line)
        val name = command.getString("command")
        if (name == "sign_in") {
            client?.close()?.get()
            val tokenFile = command.getString("token_file")
            adapter = if (isBasic) Adapter(tokenFile) else ExtendedAdapter(tokenFile)
            val (url, user, storage) = listOf("url", "user", "storage").map(command::getString)
            client = EngageClient(url, user, JSONObject().put("platform", "android"), FileStore(storage), adapter)
        }
        val current = checkNotNull(client) { "the first command must be sign_in" }
        val offer = { adapter.offers.getValue(command.getString("id")) }
        when (name) {
            "sign_in", "foreground" -> current.foreground()
            "background" -> current.background()
            "ack" -> current.ack(offer(), command.getInt("step"), command.opt("data"))
            "dismiss" -> current.dismiss(offer(), command.opt("data"))
            "close_view" -> current.finish(offer())
            "start" -> current.markStarted(offer())
            "track" -> current.track(command.getString("name"), command.optJSONObject("properties"))
            "request" -> {
                val result = current.request(command.getString("id"))
                result.thenAccept { emit("requested", command.pick("id").put("result", it.name.lowercase())) }
                null
            }
            "hold_back" -> {
                adapter.heldBack = command.getJSONArray("ids").itemsOf()
                current.look()
            }
            else -> error("unknown command $name")
        }?.get()
        emit("done", JSONObject().put("extensions", JSONArray(extensions)))
    }
    exitProcess(0)
}
