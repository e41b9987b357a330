package engage.android

import engage.itemsOf
import org.json.JSONArray
import org.json.JSONObject
import org.junit.Test
import org.junit.runner.RunWith
import org.junit.runners.Parameterized
import java.io.File

/** Runs the scenarios that the JavaScript scheduler must pass too. */
@RunWith(Parameterized::class)
class ScreenScenariosTest(@Suppress("unused") private val name: String, private val steps: String) {
    @Test
    fun scenario() = VirtualPhone().run(steps)

    companion object {
        @JvmStatic
        @Parameterized.Parameters(name = "{0}")
        fun scenarios(): List<Array<String>> =
            JSONArray(File("../../tests/conformance/screen-scenarios.json").readText()).itemsOf<JSONObject>()
                .map { arrayOf(it.getString("name"), it["steps"].toString()) }
    }
}
