package engage.android

import android.content.Intent
import android.os.UserManager
import engage.KEYS_MAX
import engage.RequestResult
import org.junit.Assert.assertEquals
import org.junit.Assert.assertFalse
import org.junit.Assert.assertTrue
import org.junit.Test
import org.robolectric.Shadows.shadowOf
import java.io.File

/** The app starts before the first unlock, while its files look as if they were missing. */
class FirstUnlockTest : Phone() {
    private val users = shadowOf(application.getSystemService(UserManager::class.java))
    private val folder = File(application.noBackupFilesDir, "engage").apply { mkdirs() }
    private val encrypted = File(application.noBackupFilesDir, "encrypted")

    private fun startLocked() {
        check(folder.renameTo(encrypted))
        users.setUserUnlocked(false)
        engage = Engage(application, "${Harness.call("url")}") { getToken(it) }
        engage.setErrorListener { code, message -> errors.add("$code: $message") }
        engage.setUser(user)
    }

    private fun unlock() {
        settle()
        assertFalse("a file was written before the unlock", folder.exists())
        check(encrypted.renameTo(folder))
        users.setUserUnlocked(true)
    }

    @Test
    fun `a draft, an event and the device ID survive, even if the broadcast is late`() {
        startWithDraft()
        val device = FileStore(folder).get("engage:device")
        fault("kill")
        engage.track("before")
        screen.pause().stop().destroy()
        engage.close()
        settle()
        startLocked()
        engage.track("meanwhile")
        unlock()
        screen = open(FormActivity::class.java)
        until("the new event is stored") { isStored("meanwhile") }
        assertTrue(isStored("before"))
        assertEquals(device, FileStore(folder).get("engage:device"))
        fault("none")
        sendDraft()
    }

    @Test
    fun `an event is sent after the unlock without an Activity, and a request fails until then`() {
        putCampaign(options = "trigger: {event: booted}")
        startLocked()
        engage.track("booted")
        var result: RequestResult? = null
        engage.request(user) { result = it }
        takeError("locked: request")
        assertEquals(RequestResult.FAILED, result)
        unlock()
        application.sendBroadcast(Intent(Intent.ACTION_USER_UNLOCKED))
        until("the event is confirmed") { storedFiles().isNotEmpty() && !isStored("booted") }
        screen = open(FormActivity::class.java)
        waitForState("shown")
    }

    @Test
    fun `too many waiting calls reject an event, but the latest user counts`() {
        putCampaign()
        startLocked()
        repeat(KEYS_MAX) { engage.setUser(null) }
        engage.track("booted")
        takeError("outbox_full")
        engage.setUser(user)
        unlock()
        screen = open(FormActivity::class.java)
        waitForState("shown")
    }
}
