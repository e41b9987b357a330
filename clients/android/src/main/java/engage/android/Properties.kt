// Copies an app's values to JSON. `JSONObject(map)` would silently turn a value of an unknown type into null.
package engage.android

import org.json.JSONArray
import org.json.JSONObject
import org.json.JSONTokener

internal fun toJsonObject(map: Map<*, *>): JSONObject =
    JSONObject().apply { for ((name, value) in map) put(name.toString(), toJson(value)) }

private fun toJson(value: Any?): Any = when (value) {
    null, JSONObject.NULL -> JSONObject.NULL
    is Boolean -> value
    is Number -> value.also { require(it.toDouble().isFinite()) { "$it is not a finite number" } }
    is CharSequence, is Char, is Enum<*> -> value.toString()
    is Map<*, *> -> toJsonObject(value)
    is Iterable<*> -> JSONArray(value.map(::toJson))
    is Array<*> -> JSONArray(value.map(::toJson))
    is JSONObject, is JSONArray -> JSONTokener(value.toString()).nextValue()
    else -> throw IllegalArgumentException("${value.javaClass.name} is not a string, number, boolean, list or map")
}
