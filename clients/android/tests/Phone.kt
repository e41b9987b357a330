package engage.android

import android.app.Activity
import android.net.ConnectivityManager
import android.os.Bundle
import android.os.Looper
import android.view.View
import android.widget.EditText
import engage.messageClock
import org.json.JSONObject
import org.junit.After
import org.junit.Assert.assertEquals
import org.junit.Before
import org.junit.runner.RunWith
import org.robolectric.Robolectric
import org.robolectric.RobolectricTestRunner
import org.robolectric.RuntimeEnvironment
import org.robolectric.Shadows.shadowOf
import org.robolectric.android.controller.ActivityController
import org.robolectric.annotation.Config
import org.robolectric.shadows.ShadowNetwork
import java.io.File
import java.time.Duration
import java.util.UUID
import java.util.concurrent.Callable

// Android's JSON parser accepts single quotes and bare words.
const val SURVEY = """{kind: survey, thanks: 'Thank you!', questions: [
    {id: score, type: rating, score: nps, title: 'Would you recommend us?'}, {id: reason, type: text, title: 'Why?'}]}"""
const val DRAFT = "Half a sent"

open class FormActivity : Activity() {
    lateinit var field: EditText

    override fun onCreate(savedInstanceState: Bundle?) {
        super.onCreate(savedInstanceState)
        field = EditText(this).also(::setContentView)
    }
}

class PaymentActivity : FormActivity()

class DialogActivity : FormActivity() {
    override fun onCreate(savedInstanceState: Bundle?) {
        setTheme(android.R.style.Theme_Material_Dialog)
        super.onCreate(savedInstanceState)
    }
}

/** An app with the library, a real node, and the renderer in Chromium. A test fails on any error that it does not take. */
@RunWith(RobolectricTestRunner::class)
@Config(sdk = [35], qualifiers = "w390dp-h844dp-xhdpi", shadows = [ChromiumWebView::class, SystemBars::class])
abstract class Phone {
    val user = "user-${UUID.randomUUID()}"
    val application = RuntimeEnvironment.getApplication()!!
    val errors = mutableListOf<String>()
    var getToken: (String) -> String? = { Harness.call("token", it, user) as String }
    lateinit var engage: Engage
    lateinit var screen: ActivityController<out FormActivity>

    val activity get() = screen.get()!!
    val decor get() = activity.window.decorView
    val page get() = ChromiumWebView.open.single()

    @Before
    fun reset() {
        ChromiumWebView.version = 105
        ChromiumWebView.isHanging = false
        ChromiumWebView.hasPausedTimers = false
        ChromiumWebView.releaseShown()
        SystemBars.isKeyboardOpen = false
        messageClock = System::currentTimeMillis
        fault("none")
    }

    @After
    fun stop() {
        if (::engage.isInitialized) engage.close()
        settle()
        assertEquals(emptyList<String>(), errors)
        assertNoView()
    }

    /** Starts the app. An earlier instance ends as if it were killed, apart from one post of its outbox. */
    fun start(id: String? = user, url: String = "${Harness.call("url")}/", configure: Engage.() -> Unit = {}) {
        engage = Engage(application, url) { getToken(it) }
        engage.setErrorListener { code, message -> errors.add("$code: $message") }
        engage.configure()
        engage.setUser(id)
        screen = open(FormActivity::class.java)
    }

    fun <T : FormActivity> open(type: Class<T>) = Robolectric.buildActivity(type).setup().windowFocusChanged(true)!!

    fun fault(name: String) = Harness.call("fault", name)

    /** Advances the wall clock without any event. Timers and `nanoTime` stay behind, as they do in a sleep. */
    fun sleep(duration: Duration) = moveClock(duration)

    fun moveClock(duration: Duration) {
        val earlier = messageClock
        messageClock = { earlier() + duration.toMillis() }
    }

    fun onNewNetwork() {
        val connectivity = shadowOf(application.getSystemService(ConnectivityManager::class.java))
        connectivity.networkCallbacks.single().onAvailable(ShadowNetwork.newInstance(77))
    }

    fun api(method: String, path: String, body: String = "{}") = Harness.call("api", method, path, JSONObject(body))

    fun putCampaign(engagement: String = "payload: $SURVEY", options: String = "automatic: true") =
        api("PUT", "/v1/campaigns/$user", "{engagement: {$engagement}, audience: {tags: {user: [$user]}}, $options}")

    /** Publishes a message whose title is its ID. */
    fun publish(id: String, payload: String = "kind: banner", fields: String = "priority: 0") =
        api("POST", "/v1/users/$user/engagements", "{id: $id, payload: {title: $id, $payload}, $fields}")

    fun delivery(id: String = user) = Harness.call("delivery", user, id) as? JSONObject ?: JSONObject()

    fun <T> onLibraryThread(action: () -> T): T = libraryThread.submit(Callable(action)).get()

    fun storedFiles() = File(application.noBackupFilesDir, "engage").listFiles().orEmpty()

    fun isStored(text: String) = onLibraryThread { storedFiles().any { text in it.readText() } }

    /** Lets both threads finish the work that they have given each other. */
    fun settle() = repeat(3) {
        onLibraryThread {}
        shadowOf(Looper.getMainLooper()).idle()
        ChromiumWebView.open.forEach(ChromiumWebView::resize)
    }

    fun until(description: String, condition: () -> Boolean) {
        val deadline = System.currentTimeMillis() + 60_000
        settle()
        while (!condition()) {
            check(System.currentTimeMillis() < deadline) { "timed out until $description; errors: $errors" }
            Thread.sleep(20)
            settle()
        }
        settle()
    }

    fun waitForState(state: String, id: String = user) = until("$id is $state") { delivery(id).opt("state") == state }

    fun waitForDeferral(id: String = user) = until("$id is deferred") {
        delivery(id).optJSONObject("waits")?.opt("for") == "app"
    }

    fun waitForDevices(count: Int) = until("$count devices are connected") { Harness.call("devices", user) == count }

    /** Waits until the library has everything that was published so far. */
    fun waitForOffers() {
        val id = "marker-${UUID.randomUUID()}"
        publish(id, "kind: custom", "priority: -1")
        waitForDeferral(id)
    }

    fun waitForText(text: String) {
        until("a view shows $text") { ChromiumWebView.open.any { Harness.call("shows", it.id, text) == true } }
        // The renderer reports that it is shown in its next frame.
        Harness.call(
            "evaluate",
            page.id,
            "new Promise(requestAnimationFrame).then(() => toHost('{\"type\":\"none\"}'))",
        )
        settle()
    }

    fun waitForNoView() = until("no WebView exists") { ChromiumWebView.open.isEmpty() }

    fun assertNoView() = assertEquals(0, ChromiumWebView.open.size)

    fun takeError(start: String) = until("the error $start") { errors.remove(errors.find { it.startsWith(start) }) }

    fun tap(name: String, role: String = "button") = Harness.call("tap", page.id, "role=$role[name=\"$name\"]")

    fun typeDraft(text: String = DRAFT) {
        waitForText("Would you recommend us?")
        Harness.call("tap", page.id, "input[value='9']")
        tap("Next")
        waitForText("Why?")
        Harness.call("fill", page.id, text)
        until("the draft is stored") { isStored(JSONObject.quote(text)) }
    }

    fun startWithDraft() {
        putCampaign()
        start()
        typeDraft()
    }

    fun sendDraft(text: String = DRAFT) {
        waitForText("Why?")
        tap("Send")
        assertAnswers(text)
    }

    fun assertAnswers(text: String = DRAFT) {
        waitForState("completed")
        val data = delivery().getJSONObject("data")
        assertEquals(listOf(9, text), listOf(data["score"], data["reason"]))
    }

    /** Opens the keyboard for a view, or closes it. */
    fun setKeyboard(owner: View?) {
        owner?.requestFocus()
        SystemBars.isKeyboardOpen = owner != null
        decor.requestLayout()
        settle()
    }
}
