package engage.android

import engage.Store
import java.io.File
import java.nio.file.Files
import java.nio.file.StandardCopyOption
import java.security.MessageDigest

/** Stores each value in its own file. A write is atomic and synced. Use the store only after the [FirstUnlock]. */
internal class FileStore(private val folder: File) : Store {
    override fun get(key: String): String? = fileOf(key).takeIf { it.exists() }?.readText()

    override fun put(key: String, value: String) {
        val path = fileOf(key).toPath()
        // A user without waiting answers or events leaves no file.
        if (value == "[]") {
            Files.deleteIfExists(path)
            return
        }
        folder.mkdirs()
        val temporary = File(folder, "new")
        temporary.outputStream().use {
            it.write(value.toByteArray())
            it.fd.sync()
        }
        Files.move(temporary.toPath(), path, StandardCopyOption.ATOMIC_MOVE)
    }

    /** A key contains a user's ID, which can be too long for a file name. */
    private fun fileOf(key: String): File = File(
        folder,
        MessageDigest.getInstance("SHA-256").digest(key.toByteArray()).joinToString("") {
            "%02x".format(it)
        },
    )
}
