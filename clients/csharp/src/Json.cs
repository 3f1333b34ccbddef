using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;

namespace Stadion.Client;

/// <summary>The JSON form of protobuf, which the allocator uses.</summary>
internal static class Json
{
    /// <summary>64-bit integers are strings.</summary>
    public const JsonNumberHandling Int64 = JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString;

    /// <summary>T must be listed on <see cref="JsonTypes"/>.</summary>
    public static JsonNode? ToNode<T>(T value) => JsonSerializer.SerializeToNode(value, typeof(T), JsonTypes.Default);

    /// <summary>Leaves out the fields that are null.</summary>
    public static JsonObject Object(params (string Name, JsonNode? Value)[] fields) =>
        new(fields.Where(each => each.Value is not null).Select(each => KeyValuePair.Create(each.Name, each.Value)));
}

/// <summary>The serializers are generated, because AOT builds and file-based programs turn reflection off.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    NumberHandling = JsonNumberHandling.AllowReadingFromString,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UseStringEnumConverter = true,
    GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(Body))]
[JsonSerializable(typeof(CheckBody))]
[JsonSerializable(typeof(IReadOnlyList<string>))]
[JsonSerializable(typeof(Selector))]
[JsonSerializable(typeof(LabelSelector))]
[JsonSerializable(typeof(ListAction))]
[JsonSerializable(typeof(Scheduling?))]
[JsonSerializable(typeof(IEnumerable<Latency>))]
[JsonSerializable(typeof(IReadOnlyList<Priority>))]
[JsonSerializable(typeof(IReadOnlyDictionary<string, CounterAction>))]
[JsonSerializable(typeof(IReadOnlyDictionary<string, ListAction>))]
internal sealed partial class JsonTypes : JsonSerializerContext;
