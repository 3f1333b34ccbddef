using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using static Stadion.Client.InvalidRequestException;

namespace Stadion.Client;

/// <summary>What a call sends, apart from its wait. It shares nothing with the caller's request, which may change during retries.</summary>
internal sealed record Plan
{
    public const string FleetLabel = "agones.dev/fleet";
    private const string RegionLabel = "topology.kubernetes.io/region";
    private const string MatchLabel = "match";
    private const string NameLabel = "agones.dev/sdk-name";
    private const string WorldLabel = "stadion.dev/exclusive-key";
    /// <summary>The allocator reads this as a failed ping.</summary>
    private const double UnreachableMs = 60_000;

    public Plan(AllocateRequest request, string defaultNamespace)
    {
        var (fleet, matchId, world, @namespace) = (request.Fleet, request.MatchId, request.World, request.Namespace ?? defaultNamespace);
        CheckNames(("Fleet", fleet), ("Namespace", @namespace), ("MatchId", matchId), ("World", world), ("Region", request.Region));
        Replaces = [.. (request.Replaces ?? []).Distinct().Order(StringComparer.Ordinal)];
        Check(!Replaces.Any(string.IsNullOrEmpty), "Replaces must not have an empty name");
        Check(!request.Backfill || (request.Seats is not null && world is null), "Backfill needs Seats, and cannot be used with a World");
        Check(request.Load >= TimeSpan.Zero, $"Load must be 0 or more: {request.Load}");
        Check(fleet is not null || request.Selectors?.Count > 0, "the request needs Fleet or Selectors");
        Check(request.Wait >= TimeSpan.Zero, $"Wait must be 0 or more: {request.Wait}");
        Check(matchId is null || request.Labels?.ContainsKey(MatchLabel) != true, $"MatchId sets the label \"{MatchLabel}\", so Labels must not");

        var label = matchId is null || Regex.IsMatch(matchId, @"^[A-Za-z0-9]([A-Za-z0-9_.-]{0,61}[A-Za-z0-9])?\z") ? matchId : Digest(matchId);
        var policies = request.PolicySelector;
        if (request.Region is not null) policies = (policies ?? new()) with { MatchLabels = With(policies?.MatchLabels, RegionLabel, request.Region) };
        var latencies = request.Latencies?.Select(each =>
            each with { Ms = each.Ms is >= 0 and < UnreachableMs ? Math.Round(Math.Abs(each.Ms.Value), MidpointRounding.AwayFromZero) : UnreachableMs });
        var tried = (request.Selectors is { Count: > 0 } given ? given : [new Selector()]).SelectMany<Selector, Selector>(each =>
            request.Backfill && each.GameServerState != GameServerState.Allocated ? [each with { GameServerState = GameServerState.Allocated }, each] : [each]);
        static string? StateOf(Selector selector) => selector.GameServerState?.Name?.ToUpperInvariant();
        var selectors = tried.Select(each => Json.Object(
            ("matchLabels", Json.ToNode(With(StateOf(each) == "ALLOCATED" ? KeepingNames(each.MatchLabels) : each.MatchLabels, FleetLabel, fleet))),
            ("matchExpressions", Json.ToNode(each.MatchExpressions)),
            ("gameServerState", StateOf(each)),
            ("counters", Json.ToNode(each.Counters)),
            ("lists", Json.ToNode(each.Lists))));
        IsMultiCluster = request.MultiCluster || policies is not null || request.Latencies?.Count > 0;
        var setting = Json.Object(
            ("enabled", true), ("policySelector", Json.ToNode(policies)), ("latencies", Json.ToNode(latencies)), ("maxLatencyMs", request.MaxLatencyMs));
        var metadata = Json.Object(
            ("labels", Json.ToNode(With(request.Labels, MatchLabel, label))), ("annotations", Json.ToNode(With(request.Annotations, MatchLabel, matchId))));
        var body = Json.Object(
            ("namespace", @namespace),
            ("gameServerSelectors", new JsonArray(selectors.ToArray<JsonNode?>())),
            ("metadata", metadata),
            ("counters", Json.ToNode(request.Counters)),
            ("lists", WithSeats(request)),
            ("scheduling", Json.ToNode(request.Scheduling)),
            ("priorities", Json.ToNode(request.Priorities)),
            ("claimTimeoutSeconds", Seconds(request.ClaimTimeout)),
            ("loadSeconds", request.Load > TimeSpan.Zero ? Seconds(request.Load) : null),
            ("parameters", request.Parameters?.Count > 0 ? Json.ToNode(request.Parameters) : null),
            ("exclusiveKey", world),
            ("multiClusterSetting", IsMultiCluster ? setting : null));
        Body = body.ToJsonString();
        var ready = selectors.Where(each => (string?)each["gameServerState"] != "ALLOCATED").ToArray<JsonNode?>();
        body["gameServerSelectors"] = new JsonArray(ready);
        ReadyBody = world is null && ready.Length > 0 ? body.ToJsonString() : null;

        // Players may come back to a world, and a replay would not admit them again.
        IsMatch = matchId is not null && world is null;
        Identity = IsMatch ? IdentityOf(@namespace, fleet, matchId) : Guid.NewGuid().ToString();
        Key = Digest(Identity);
        (IsWorld, IsDryRun) = (world is not null, request.DryRun);
        NamesMatch = tried.Any(each => StateOf(each) == "ALLOCATED"
            && (each.MatchLabels?.Keys.Any(key => key is MatchLabel or NameLabel) == true
                || each.Lists?.GetValueOrDefault(request.Seats?.List ?? "players")?.ContainsValue?.Length > 0));
        var first = request.Selectors is [var selector, ..] ? selector.MatchLabels : null;
        if (!IsMultiCluster && !IsWorld && (matchId ?? first?.GetValueOrDefault(MatchLabel)) is { } id)
            Lookup = Json.Object(
                ("namespace", @namespace),
                ("fleet", fleet ?? first?.GetValueOrDefault(FleetLabel)),
                ("matchId", id),
                ("forwarded", Json.Object(("cacheOnly", true)))).ToJsonString();
        WaitMs = IsDryRun ? 0 : request.Wait.TotalMilliseconds;
        LoadMs = IsDryRun ? 0 : Math.Ceiling(request.Load.TotalSeconds) * 1000;
        (string Feature, bool IsUsed)[] uses =
        [
            ("holds", request.Seats is not null),
            ("exclusive-key", IsWorld),
            ("world-region", IsWorld && IsMultiCluster),
            ("exclude", IsWorld && Replaces.Count > 0),
            ("load", request.Load > TimeSpan.Zero),
            ("parameters", request.Parameters?.Count > 0),
            ("claim", request.ClaimTimeout > TimeSpan.Zero),
            ("latencies", request.Latencies?.Count > 0),
            ("dry-run", IsDryRun),
        ];
        Needs = uses.Where(each => each.IsUsed).Select(each => each.Feature).ToArray();
    }

    public string Body { get; }

    /// <summary>With only the selectors that cannot match a running server. A world has none, because a join ignores them.</summary>
    public string? ReadyBody { get; }

    /// <summary>The match that the request names, unless the allocator looks for it in other clusters itself.</summary>
    public string? Lookup { get; }

    /// <summary>Every key of the call is derived from this.</summary>
    public string Identity { get; }

    /// <summary>The key to start with.</summary>
    public string Key { get; init; }

    /// <summary>Features that an endpoint must have, because it would otherwise ignore a part of the request.</summary>
    public IReadOnlyList<string> Needs { get; init; }

    /// <summary>Later calls have the same identity.</summary>
    public bool IsMatch { get; }

    /// <summary>A selector names a running match by its ID, its server or one of its players.</summary>
    public bool NamesMatch { get; }

    /// <summary>Sorted, and without repeats.</summary>
    public IReadOnlyList<string> Replaces { get; init; }

    /// <summary>Set for a confirmation: the name of the server.</summary>
    public string? Confirms { get; init; }

    public double WaitMs { get; init; }
    public double LoadMs { get; init; }
    public bool IsWorld { get; }
    public bool IsMultiCluster { get; }
    public bool IsDryRun { get; }

    public static string IdentityOf(string @namespace, string? fleet, string? matchId) => $"{@namespace}\n{fleet}\n{matchId}";

    public static string Digest(string text) => Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 16).ToLowerInvariant();

    public static long? Seconds(TimeSpan? time) => time is { } given ? (long)Math.Ceiling(given.TotalSeconds) : null;

    /// <summary>A null label that names a match or world becomes empty, so that it selects none.</summary>
    public static Dictionary<string, string>? KeepingNames(IReadOnlyDictionary<string, string>? labels) =>
        labels?.ToDictionary(each => each.Key, each => each.Key is MatchLabel or WorldLabel ? each.Value ?? "" : each.Value);

    private static Dictionary<string, string> With(IReadOnlyDictionary<string, string>? map, string name, string? value)
    {
        var copy = map?.ToDictionary() ?? [];
        if (value is not null) copy[name] = value;
        return copy;
    }

    public static void CheckSeats(Seats seats)
    {
        Check(seats.Players?.Count > 0, "Seats.Players must list at least one player");
        Check(seats.Hold > TimeSpan.Zero, $"Seats.Hold must be positive: {seats.Hold}");
    }

    private static JsonNode? WithSeats(AllocateRequest request)
    {
        var lists = Json.ToNode(request.Lists);
        if (request.Seats is not { } seats) return lists;
        var action = request.Lists?.GetValueOrDefault(seats.List) ?? new();
        CheckSeats(seats);
        Check(action.AddValues is null, $"Seats adds to the list \"{seats.List}\", so Lists must not");
        var held = Json.ToNode(action with { AddValues = seats.Players })!;
        held["holdSeconds"] = Seconds(seats.Hold);
        lists ??= new JsonObject();
        lists[seats.List] = held;
        return lists;
    }
}
