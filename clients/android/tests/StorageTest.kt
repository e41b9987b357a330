package engage.android

import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Test
import java.io.File
import java.net.InetAddress
import java.nio.file.Files
import java.util.concurrent.CompletableFuture

class StorageTest : Phone() {
    @Test
    fun `typed text survives a restart that begins without a user`() {
        startWithDraft()
        start(null)
        engage.setUser(user)
        sendDraft()
    }

    @Test
    fun `offline answers wait for their user, who leaves nothing on the screen`() {
        startWithDraft()
        fault("half-open")
        tap("Send")
        waitForText("Thank you!")
        fault("kill")
        val attempts = Harness.call("connections")
        engage.setUser(null)
        assertNoView()
        until("the last post has failed") { Harness.call("connections") != attempts }
        fault("none")
        start("$user-colleague")
        waitForText("Would you recommend us?")
        engage.setUser(user)
        assertAnswers()
    }

    @Test
    fun `an event is stored while the token is loading, for a user whose token has another subject`() {
        val showOn = "show_on: {platform: android, plan: pro}"
        putCampaign("payload: $SURVEY, $showOn", "trigger: {event: checkout, match: {total: 80}}")
        val slowToken = CompletableFuture<String>()
        getToken = { slowToken.get() }
        val id = "../ünusual/".repeat(40)
        start(id)
        engage.track("checkout", mapOf("total" to 80, "items" to listOf("a", null)))
        until("the event is stored") { isStored("checkout") }
        getToken = { Harness.call("token", user, user) as String }
        start(id) { setContext(mapOf("plan" to "pro")) }
        waitForState("shown")
        slowToken.complete(null)
        until("the event is removed") { !isStored("checkout") }
    }

    private fun assertRemovesDraft(action: () -> Unit) {
        startWithDraft()
        val opened = page
        action()
        until("the draft and its view are removed") { !isStored(DRAFT) && opened !in ChromiumWebView.open }
    }

    @Test
    fun `a sign-out removes a draft`() = assertRemovesDraft { engage.setUser(null) }

    @Test
    fun `a start as another user removes a draft`() = assertRemovesDraft { start("$user-colleague") }

    @Test
    fun `a withdrawal removes a draft`() = assertRemovesDraft { api("DELETE", "/v1/users/$user/engagements/$user") }

    @Test
    fun `an erasure removes a draft`() = assertRemovesDraft { api("DELETE", "/v1/users/$user") }

    @Test
    fun `a day removes a draft`() = assertRemovesDraft {
        engage.close()
        settle()
        val savedAt = "savedAt\":${System.currentTimeMillis() - 24 * 3_600_000}"
        for (file in storedFiles()) file.writeText(file.readText().replace(Regex("savedAt\":\\d+"), savedAt))
        start(null)
    }

    @Test
    fun `answers arrive although the storage is damaged and cannot be written`() {
        startWithDraft()
        waitForState("in_progress")
        engage.close()
        settle()
        val drafts = storedFiles().single { DRAFT in it.readText() }
        drafts.writeText("[{")
        File(drafts.parent, "new").mkdir()
        start()
        takeError("storage: engage:drafts is not a JSON list")
        waitForText("Why?")
        Harness.call("fill", page.id, "Again")
        sendDraft("Again")
        waitForText("Thank you!")
        takeError("storage: java.io.FileNotFoundException")
        errors.removeAll { it.startsWith("storage") }
        assertFalse(storedFiles().any { it.isFile && "Again" in it.readText() })
    }

    @Test
    fun `a first start works although the device ID cannot be stored`() {
        File(application.noBackupFilesDir, "engage/new").mkdirs()
        start()
        takeError("storage")
        waitForOffers()
    }

    @Test
    fun `the main thread uses neither the app's files nor the network`() {
        val folder = application.dataDir.path
        val used = IoWatcher.record(folder) {
            startWithDraft()
            engage.track("checkout")
            sendDraft()
            engage.setUser(null)
        }
        assertEquals(emptySet<String>(), used)
    }

    @Test
    fun `the watcher reports each kind of access`() {
        val folder = application.dataDir.path
        val used = IoWatcher.record(folder) {
            File(folder, "checked").exists()
            File(folder, "written").writeText("")
            Files.deleteIfExists(File(folder, "deleted").toPath())
            InetAddress.getByName("127.0.0.1")
        }
        assertEquals(setOf("$folder/checked", "$folder/written", "$folder/deleted", "java.net.InetAddress"), used)
    }
}
