// Runs the commands of ../../driver.ts.
using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Stadion.Client;

var plain = new JsonSerializerOptions { TypeInfoResolver = new DefaultJsonTypeInfoResolver() };
var json = new JsonSerializerOptions(JsonSerializerDefaults.Web)
{
    TypeInfoResolver = plain.TypeInfoResolver,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    NumberHandling = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.AllowNamedFloatingPointLiterals,
    Converters = { new JsonStringEnumConverter(), new Int64AsString() },
};
var clients = new ConcurrentDictionary<int, (AllocatorClient Client, ClientOptions Options)>();
var results = new ConcurrentDictionary<int, MatchServer>();
var cancellations = new ConcurrentDictionary<int, CancellationTokenSource>();

while (Console.ReadLine() is { } line)
{
    var command = JsonNode.Parse(line)!;
    cancellations[(int)command["id"]!] = new();
    _ = Task.Run(() => Serve(command));
}
// A cancelled call may still be writing its reply, which the exit must not cut. Console.Out locks itself for each line.
Monitor.Enter(Console.Out);

async Task Serve(JsonNode command)
{
    var (id, of) = ((int)command["id"]!, (int?)command["of"] ?? 0);
    using var trace = (string?)command["traceparent"] is { } parent ? new System.Diagnostics.Activity("call").SetParentId(parent).Start() : null;
    try
    {
        Console.WriteLine(JsonSerializer.Serialize(new { id, result = await Run(command, id, of) }, json));
    }
    catch (Exception failure)
    {
        Console.WriteLine(JsonSerializer.Serialize(new { id, error = Describe(failure, of) }, json));
    }
}

async Task<object?> Run(JsonNode command, int id, int of)
{
    var cancellation = cancellations[id].Token;
    var timeout = (double?)command["request"]?["timeoutMs"] is { } ms ? TimeSpan.FromMilliseconds(ms) : (TimeSpan?)null;
    MatchName Match() => Load(command);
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
            return results[id] = await clients[of].Client.AllocateAsync(Read<AllocateRequest>(command["request"]), cancellation);
        case "confirm":
            await ((Allocation)results[of]).ConfirmAsync(timeout, cancellation);
            return null;
        case "confirmMatch":
            await clients[of].Client.ConfirmAsync(Match(), timeout, cancellation);
            return null;
        case "getMatch":
            return results[id] = await clients[of].Client.GetMatchAsync(Match(), timeout, cancellation);
        case "waitForStop":
            return await clients[of].Client.WaitForStopAsync(Match(), timeout, cancellation);
        case "endMatch":
            return await clients[of].Client.EndMatchAsync(Match(), timeout, cancellation);
        case "joinMatch":
            return results[id] = await clients[of].Client.JoinMatchAsync(Match(), Read<Seats>(command["request"]!["seats"]), timeout, cancellation);
        case "listMatchesPage":
            var filter = command["request"]!.AsObject();
            var pageToken = (string?)filter["pageToken"];
            filter.Remove("pageToken");
            return await clients[of].Client.ListMatchesPageAsync(Read<ListMatchesRequest>(filter), pageToken, cancellation);
        case "endedMatches":
            await Follow(command, id, of);
            return null;
        case "listMatches":
            var matches = new List<MatchInfo>();
            try
            {
                await foreach (var match in clients[of].Client.ListMatchesAsync(Read<ListMatchesRequest>(command["request"]), cancellation))
                    matches.Add(match);
                return new { matches };
            }
            catch (Exception failure)
            {
                return new { matches, error = Describe(failure, of) };
            }
        default:
            throw new NotSupportedException(command.ToJsonString());
    }
}

async Task Follow(JsonNode command, int id, int of)
{
    void Send(object @event) => Console.WriteLine(JsonSerializer.Serialize(new { id, @event }, json));
    async Task<IEnumerable<MatchName>> Open(CancellationToken _)
    {
        var file = JsonNode.Parse(File.ReadAllText((string)command["file"]!))!;
        Send(new { round = true });
        if ((string?)file["fault"] == "throws") throw new IOException("the database is down");
        if ((string?)file["fault"] == "hangs") await new TaskCompletionSource().Task;
        return file["results"]!.AsArray().Select(each => Load(each!));
    }
    var settings = new EndedMatchesOptions { OnError = (error, about) => Send(new { error = Describe(error, of), about }) };
    await foreach (var end in clients[of].Client.EndedMatchesAsync(Open, settings, cancellations[id].Token))
    {
        Send(new { end });
        await Task.Delay((int)command["consumeMs"]!);
    }
}

MatchName Load(JsonNode given)
{
    if ((int?)given["stored"] is { } stored)
    {
        MatchName name = StoreAndLoad(results[stored]);
        // A listed match has no source, and backends look it up among their allocations.
        return new HashSet<MatchName> { name }.Contains(name with { Source = null }) ? name : throw new InvalidOperationException("names differ by source");
    }
    return (string?)given["json"] is { } text ? JsonSerializer.Deserialize<Allocation>(text, plain)! : Read<MatchName>(given["match"]);
}

object Describe(Exception failure, int of) => new
{
    kind = failure is OperationCanceledException ? "Cancelled" : failure.GetType().Name.Replace("Exception", ""),
    reason = (failure as AllocatorException)?.Reason ?? "",
    parameters = (failure as AllocatorException)?.Parameters,
    failure.Message,
    text = $"{failure} {clients.GetValueOrDefault(of)}",
};

MatchServer StoreAndLoad(MatchServer result) =>
    (MatchServer)JsonSerializer.Deserialize(JsonSerializer.Serialize(result, result.GetType(), plain), result.GetType(), plain)!;

T Read<T>(JsonNode? node) => Respell(node).Deserialize<T>(json)!;

static JsonNode? Respell(JsonNode? node) => node switch
{
    JsonArray items => new JsonArray(items.Select(Respell).ToArray()),
    JsonObject fields => new JsonObject(fields.Select(field => field.Key switch
    {
        "url" => KeyValuePair.Create("urls", Respell(field.Value)),
        "replaces" when field.Value is JsonValue => new(field.Key, new JsonArray(Respell(field.Value))),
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
