// Runs the commands of ../../driver.ts.
using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Stadion.Client;

var json = new JsonSerializerOptions(JsonSerializerDefaults.Web)
{
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    Converters = { new JsonStringEnumConverter(), new Int64AsString() },
};
var clients = new ConcurrentDictionary<int, (AllocatorClient Client, ClientOptions Options)>();
var cancellations = new ConcurrentDictionary<int, CancellationTokenSource>();

while (Console.ReadLine() is { } line)
{
    var command = JsonNode.Parse(line)!;
    cancellations[(int)command["id"]!] = new();
    _ = Task.Run(() => Serve(command));
}

async Task Serve(JsonNode command)
{
    var (id, of) = ((int)command["id"]!, (int?)command["of"] ?? 0);
    try
    {
        Console.WriteLine(JsonSerializer.Serialize(new { id, result = await Run(command, id, of) }, json));
    }
    catch (Exception failure)
    {
        var kind = failure is OperationCanceledException ? "Cancelled" : failure.GetType().Name.Replace("Exception", "");
        var reason = (failure as AllocatorException)?.Reason ?? "";
        var error = new { kind, reason, failure.Message, text = $"{failure} {clients.GetValueOrDefault(of)}" };
        Console.WriteLine(JsonSerializer.Serialize(new { id, error }, json));
    }
}

async Task<object?> Run(JsonNode command, int id, int of)
{
    var cancellation = cancellations[id].Token;
    switch ((string?)command["op"])
    {
        case "open":
            var options = Read<ClientOptions>(command["options"]);
            clients[id] = (new AllocatorClient(options), options);
            return null;
        case "close":
            clients[of].Client.Dispose();
            return null;
        case "cancel":
            await cancellations[of].CancelAsync();
            return null;
        case "allocate":
            return await clients[of].Client.AllocateAsync(Read<AllocateRequest>(command["request"]), cancellation);
        default:
            throw new NotSupportedException(command.ToJsonString());
    }
}

T Read<T>(JsonNode? node) => Respell(node).Deserialize<T>(json)!;

static JsonNode? Respell(JsonNode? node) => node switch
{
    JsonArray items => new JsonArray(items.Select(Respell).ToArray()),
    JsonObject fields => new JsonObject(fields.Select(field => field.Key switch
    {
        "url" => KeyValuePair.Create("urls", Respell(field.Value)),
        "gameServerState" => new(field.Key, new JsonObject { ["name"] = Respell(field.Value) }),
        "timeoutMs" => new("timeout", TimeSpan.FromMilliseconds((double)field.Value!).ToString()),
        _ when field.Key.EndsWith("Seconds") => new(field.Key[..^"Seconds".Length], TimeSpan.FromSeconds((double)field.Value!).ToString()),
        _ => new(field.Key, Respell(field.Value)),
    })),
    _ => node?.DeepClone(),
};

sealed class Int64AsString : JsonConverter<long>
{
    public override long Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.String ? long.Parse(reader.GetString()!) : reader.GetInt64();

    public override void Write(Utf8JsonWriter writer, long value, JsonSerializerOptions options) => writer.WriteStringValue($"{value}");
}
