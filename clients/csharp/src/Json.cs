using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Stadion.Client;

/// <summary>The JSON form of protobuf, which the allocator uses.</summary>
internal static class Json
{
    /// <summary>64-bit integers are strings.</summary>
    public const JsonNumberHandling Int64 = JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString;

    public static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Converters = { new JsonStringEnumConverter() },
    };

    public static JsonObject ToObject(object value) => JsonSerializer.SerializeToNode(value, Options)!.AsObject();
}
