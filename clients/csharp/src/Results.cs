using System.Text.Json.Serialization;

namespace Stadion.Client;

/// <summary>A match and its server, as plain data that System.Text.Json can store and load. Text that does not apply is empty.</summary>
public abstract record MatchServer
{
    public string Namespace { get; init; } = "";
    public string Fleet { get; init; } = "";
    public string MatchId { get; init; } = "";
    public string World { get; init; } = "";

    /// <summary>Never the same for two matches.</summary>
    public string MatchUid { get; init; } = "";

    /// <summary>The GameServer's name.</summary>
    public string Name { get; init; } = "";

    public string Address { get; init; } = "";

    /// <summary>The first port, or 0 if the server has none.</summary>
    public int Port { get; init; }

    /// <summary><c>address:port</c>, with brackets around an IPv6 address.</summary>
    public string HostPort => Address == "" ? "" : Address.Contains(':') ? $"[{Address}]:{Port}" : $"{Address}:{Port}";

    public IReadOnlyDictionary<string, int> Ports { get; init; } = new Dictionary<string, int>();
    public IReadOnlyList<ServerAddress> Addresses { get; init; } = [];
    public string NodeName { get; init; } = "";

    /// <summary>The region that a multi-cluster request chose.</summary>
    public string Region { get; init; } = "";

    /// <summary>The URL that returned this result.</summary>
    public string Endpoint { get; init; } = "";

    public IReadOnlyDictionary<string, string> Labels { get; init; } = new Dictionary<string, string>();
    public IReadOnlyDictionary<string, string> Annotations { get; init; } = new Dictionary<string, string>();
    public IReadOnlyDictionary<string, Counter> Counters { get; init; } = new Dictionary<string, Counter>();
}

public sealed record Allocation : MatchServer
{
    public IReadOnlyDictionary<string, AllocationList> Lists { get; init; } = new Dictionary<string, AllocationList>();

    /// <summary>With a Load time: true if the game has loaded.</summary>
    public bool Loaded { get; init; }

    /// <summary>"local", or the address of the other cluster that has the server.</summary>
    public string Source { get; init; } = "";

    /// <summary>True if an earlier request made the allocation.</summary>
    public bool Replayed { get; init; }

    internal Func<TimeSpan?, CancellationToken, Task>? Confirm { get; init; }

    /// <summary>Like the client's ConfirmAsync. Without a ClaimTimeout, there is nothing to confirm.</summary>
    /// <exception cref="InvalidRequestException">This result was stored and loaded. Pass it to the client's ConfirmAsync.</exception>
    public Task ConfirmAsync(CancellationToken cancellationToken = default) => ConfirmAsync(null, cancellationToken);

    /// <inheritdoc cref="ConfirmAsync(CancellationToken)"/>
    public Task ConfirmAsync(TimeSpan? timeout, CancellationToken cancellationToken = default) =>
        Confirm?.Invoke(timeout, cancellationToken)
        ?? Task.FromException(new InvalidRequestException("a stored result has no client: pass it to AllocatorClient.ConfirmAsync"));
}

/// <summary>Only a running match has an address and ports.</summary>
public sealed record MatchInfo : MatchServer
{
    public MatchState State { get; init; }
    public IReadOnlyDictionary<string, MatchList> Lists { get; init; } = new Dictionary<string, MatchList>();

    /// <summary>The server hosts several matches.</summary>
    public bool Shared { get; init; }

    /// <summary>The game has been asked to finish.</summary>
    public bool Draining { get; init; }

    public DateTimeOffset? StartedAt { get; init; }
    public DateTimeOffset? EndedAt { get; init; }

    /// <summary>Such as Completed, MatchEnded, ClaimTimeout or Unhealthy.</summary>
    public string EndReason { get; init; } = "";

    /// <summary>Who ended the match.</summary>
    public string EndedBy { get; init; } = "";

    /// <summary>Null unless the match has ended.</summary>
    public MatchOutcome? Outcome { get; init; }

    /// <summary>Like EndReason, but finer, such as Crashed.</summary>
    public string EndCause { get; init; } = "";

    /// <summary>The value of the label <c>match</c> for each ID that the server remembers.</summary>
    public IReadOnlyList<string> MatchIdLabels { get; init; } = [];

    /// <summary>How the game stopped after the match, and so whether it had time to save. Null until the match has an outcome.</summary>
    public StopResult? StopResult { get; init; }

    /// <summary>With the result Failed: Crashed or Killed.</summary>
    public string StopFailure { get; init; } = "";

    /// <summary>The run's exit code, with Failed or Unknown, if it was seen. Otherwise 0.</summary>
    public int StopExitCode { get; init; }

    /// <summary>If false, EndedAt is only when the end was noticed.</summary>
    public bool EndedAtExact { get; init; }

    public MatchTimes Times { get; init; } = new();

    /// <summary>When the game exited. Null if that is not known.</summary>
    public DateTimeOffset? StoppedAt { get; init; }
}

/// <summary>How long a match took to start. A field that is null is not known.</summary>
public sealed record MatchTimes
{
    /// <summary>From the start of the call to the allocation, which is StartedAt.</summary>
    public int? WaitMs { get; init; }

    /// <summary>If true, the call may have begun earlier.</summary>
    public bool WaitInexact { get; init; }

    /// <summary>From the allocation until the game had loaded.</summary>
    public int? LoadMs { get; init; }

    /// <summary>From the allocation to the confirmation.</summary>
    public int? ConfirmMs { get; init; }

    /// <summary>The W3C trace ID of the call.</summary>
    public string? TraceId { get; init; }
}

public sealed record ServerAddress(string Type, string Address);

public sealed record Counter(long Count, long Capacity);

public sealed record AllocationList(IReadOnlyList<string> Values, long Capacity);

/// <summary>In a list of matches, Values is empty unless the request has IncludeValues.</summary>
public sealed record MatchList(IReadOnlyList<string> Values, int Count, int Capacity);

[JsonConverter(typeof(JsonStringEnumConverter<MatchState>))]
public enum MatchState { Loading, Running, Ended }

[JsonConverter(typeof(JsonStringEnumConverter<MatchOutcome>))]
public enum MatchOutcome { Unknown, Completed, Failed, Disrupted, Cancelled }

/// <summary>None means that the game called Ready, or that the match failed.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<StopResult>))]
public enum StopResult { Unknown, Stopping, Clean, Failed, None }

[JsonConverter(typeof(JsonStringEnumConverter<EndResult>))]
public enum EndResult { Ended, AlreadyEnded, NotFound }
