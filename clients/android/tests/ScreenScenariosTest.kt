package engage.android

import engage.itemsOf
import org.json.JSONArray
import org.json.JSONObject
import org.junit.Test
import org.junit.runner.RunWith
import org.junit.runners.Parameterized
import java.io.File

/** Runs the scenarios that the JavaScript scheduler must pass too, and the random stories that it has played. */
@RunWith(Parameterized::class)
class ScreenScenariosTest(@Suppress("unused") private val name: String, private val steps: String) {
    @Test
    fun scenario() = VirtualPhone().run(steps)

    companion object {
        @JvmStatic
        @Parameterized.Parameters(name = "{0}")
        fun scenarios(): List<Array<String>> {
            val stories = System.getenv("SCREEN_STORIES") ?: error("SCREEN_STORIES is not set; hint: run ./check")
            return listOf("../../tests/conformance/screen-scenarios.json", stories)
                .flatMap { JSONArray(File(it).readText()).itemsOf<JSONObject>() }
                .map { arrayOf(it.getString("name"), it["steps"].toString()) }
        }
    }
}
