using System.Text.Json.Serialization;

namespace Stadion.Client;

/// <summary>Needs Fleet, Selectors or both. Times for the allocator are rounded up to whole seconds.</summary>
public sealed record AllocateRequest
{
    /// <summary>Limits every selector to this fleet.</summary>
    public string? Fleet { get; init; }

    /// <summary>The first one that matches is used. Default: any Ready server of the fleet.</summary>
    public IReadOnlyList<Selector>? Selectors { get; init; }

    /// <summary>Default: the client's.</summary>
    public string? Namespace { get; init; }

    /// <summary>Any text, unique to the match. While it runs, a repeat of the call gets the same server, and a different request is refused.</summary>
    public string? MatchId { get; init; }

    /// <summary>The names of all servers that the players have lost. None is the result, even if Stadion has not noticed its crash yet.</summary>
    public IReadOnlyList<string>? Replaces { get; init; }

    /// <summary>Every request with this name goes to the same server, for as long as it runs.</summary>
    public string? World { get; init; }

    /// <summary>Uses only this region's multi-cluster policies. With it, a world has the same server through any URL.</summary>
    public string? Region { get; init; }

    public Seats? Seats { get; init; }

    /// <summary>Prefers a running server that has room for the seats.</summary>
    public bool Backfill { get; init; }

    /// <summary>Returns once the game has set the annotation <c>loaded</c>. A server that takes longer than this is ended, and another is tried.</summary>
    public TimeSpan Load { get; init; }

    /// <summary>Values for the launch parameters that the fleet's template declares.</summary>
    public IReadOnlyDictionary<string, string>? Parameters { get; init; }

    /// <summary>How long to wait if no server is available. It is shortened to fit the deadline.</summary>
    public TimeSpan Wait { get; init; }

    /// <summary>Shuts the server down unless the game or ConfirmAsync confirms the match within this time.</summary>
    public TimeSpan? ClaimTimeout { get; init; }

    /// <summary>Uses the namespace's multi-cluster policies. Region, Latencies and PolicySelector imply it.</summary>
    public bool MultiCluster { get; init; }

    public LabelSelector? PolicySelector { get; init; }
    public IReadOnlyList<Latency>? Latencies { get; init; }
    public int? MaxLatencyMs { get; init; }
    public IReadOnlyDictionary<string, string>? Labels { get; init; }
    public IReadOnlyDictionary<string, string>? Annotations { get; init; }
    public IReadOnlyDictionary<string, CounterAction>? Counters { get; init; }
    public IReadOnlyDictionary<string, ListAction>? Lists { get; init; }
    public Scheduling? Scheduling { get; init; }
    public IReadOnlyList<Priority>? Priorities { get; init; }

    /// <summary>Returns the server that the call would get, and allocates nothing.</summary>
    public bool DryRun { get; init; }

    /// <summary>For the whole call, with its retries. Default: the client's Timeout, plus Wait and three times Load.</summary>
    public TimeSpan? Timeout { get; init; }
}

/// <summary>Places in a list, for the whole party or not at all. A seat is freed unless the game confirms it in time.</summary>
public sealed record Seats(IReadOnlyList<string> Players)
{
    public string List { get; init; } = "players";

    /// <summary>Default: 30 seconds.</summary>
    public TimeSpan Hold { get; init; } = TimeSpan.FromSeconds(30);
}

/// <summary>A player's round-trip time to a region. Null, or anything outside 0 to 60,000, means that the player cannot reach it.</summary>
public sealed record Latency(string Player, string Region, double? Ms);

public record LabelSelector
{
    public IReadOnlyDictionary<string, string>? MatchLabels { get; init; }
    public IReadOnlyList<LabelExpression>? MatchExpressions { get; init; }
}

public sealed record LabelExpression(string Key, LabelOperator Operator, IReadOnlyList<string>? Values = null);

/// <summary>Matches the servers that meet all its conditions.</summary>
public sealed record Selector : LabelSelector
{
    /// <summary>Default: Ready.</summary>
    public GameServerState? GameServerState { get; init; }

    public IReadOnlyDictionary<string, CounterSelector>? Counters { get; init; }
    public IReadOnlyDictionary<string, ListSelector>? Lists { get; init; }
}

/// <summary>The state that a selector requires. The allocator checks the name.</summary>
public readonly record struct GameServerState(string Name)
{
    public static GameServerState Ready { get; } = new("Ready");
    public static GameServerState Allocated { get; } = new("Allocated");
}

/// <summary>A maximum of 0 means no limit.</summary>
[JsonNumberHandling(Json.Int64)]
public sealed record CounterSelector(long? MinCount = null, long? MaxCount = null, long? MinAvailable = null, long? MaxAvailable = null);

/// <summary>A maximum of 0 means no limit.</summary>
[JsonNumberHandling(Json.Int64)]
public sealed record ListSelector(string? ContainsValue = null, long? MinAvailable = null, long? MaxAvailable = null);

[JsonNumberHandling(Json.Int64)]
public sealed record CounterAction(CounterChange? Action = null, long? Amount = null, long? Capacity = null);

[JsonNumberHandling(Json.Int64)]
public sealed record ListAction(IReadOnlyList<string>? AddValues = null, IReadOnlyList<string>? DeleteValues = null, long? Capacity = null);

public sealed record Priority(PriorityType Type, string Key, PriorityOrder? Order = null);

public enum LabelOperator { In, NotIn, Exists, DoesNotExist }

public enum CounterChange { Increment, Decrement }

public enum Scheduling { Packed, Distributed }

public enum PriorityType { Counter, List }

public enum PriorityOrder { Ascending, Descending }
