using System.Globalization;
using System.Text.Json.Serialization;

namespace Stadion.Client;

/// <summary>An allocation, a response of the match service, or an error's status.</summary>
internal sealed record Body
{
    /// <summary>A generated serializer would set an init-only property to null if the field is missing.</summary>
    public string GameServerName { get; set; } = "";
    public string? Address { get; init; }
    public PortBody[]? Ports { get; init; }
    public ServerAddress[]? Addresses { get; init; }
    public string? NodeName { get; init; }
    public string? Region { get; init; }
    public Dictionary<string, Counter>? Counters { get; init; }
    public Dictionary<string, ListBody>? Lists { get; init; }

    public MetadataBody? Metadata { get; init; }
    public string? Source { get; init; }
    public bool Replayed { get; init; }
    public bool Ended { get; init; }
    public bool Loaded { get; init; }

    public MatchState? State { get; init; }
    public string? Fleet { get; init; }
    public string? MatchId { get; init; }
    public string? World { get; init; }
    public string? MatchUid { get; init; }
    public Dictionary<string, string>? Labels { get; init; }
    public Dictionary<string, string>? Annotations { get; init; }
    public int Generation { get; init; }
    public ServerBody[]? Servers { get; init; }
    public string? Nonce { get; init; }
    public bool Shared { get; init; }
    public bool Draining { get; init; }
    public string? StartedAt { get; init; }
    public string? EndedAt { get; init; }
    public string? EndReason { get; init; }
    public string? EndedBy { get; init; }
    public string? Outcome { get; init; }
    public string? EndCause { get; init; }
    public string[]? MatchIdLabels { get; init; }
    public string? StopResult { get; init; }
    public string? StopFailure { get; init; }
    public int StopExitCode { get; init; }
    public bool EndedAtExact { get; init; }
    public MatchTimes? Times { get; init; }
    public string? StoppedAt { get; init; }

    public Body[]? Matches { get; init; }
    public string? NextPageToken { get; init; }
    public string[]? Unreachable { get; init; }
    public EndResult? Result { get; init; }

    /// <summary>The response to a check, whose field "ended" is a list.</summary>
    [JsonIgnore]
    public CheckBody? Check { get; init; }

    public int? Code { get; init; }
    public string? Message { get; init; }
    public ErrorInfo?[]? Details { get; init; }

    public static DateTimeOffset? Time(string? text) => DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, out var time) ? time : null;

    public Allocation ToAllocation(string endpoint) => To<Allocation>(endpoint) with
    {
        Fleet = Metadata?.Labels?.GetValueOrDefault(Plan.FleetLabel) ?? "",
        MatchUid = Metadata?.Annotations?.GetValueOrDefault("stadion.dev/match-id") ?? "",
        Labels = Metadata?.Labels ?? [],
        Annotations = Metadata?.Annotations ?? [],
        Lists = (Lists ?? []).ToDictionary(each => each.Key, each => new AllocationList(each.Value.Values ?? [], each.Value.Capacity)),
        Source = Source ?? "",
        Replayed = Replayed,
        Loaded = Loaded,
    };

    public MatchInfo ToMatch(string @namespace, string endpoint) => To<MatchInfo>(endpoint) with
    {
        State = State ?? MatchState.Ended,
        Namespace = @namespace,
        Fleet = Fleet ?? "",
        MatchId = MatchId ?? "",
        World = World ?? "",
        MatchUid = MatchUid ?? "",
        Labels = Labels ?? [],
        Annotations = Annotations ?? [],
        Lists = (Lists ?? []).ToDictionary(each => each.Key, each => new MatchList(each.Value.Values ?? [], each.Value.Count, (int)each.Value.Capacity)),
        Shared = Shared,
        Draining = Draining,
        StartedAt = Time(StartedAt),
        EndedAt = Time(EndedAt),
        EndReason = EndReason ?? "",
        EndedBy = EndedBy ?? "",
        Outcome = Enum.TryParse<MatchOutcome>(Outcome, out var outcome) ? outcome : null,
        EndCause = EndCause is { Length: > 0 } ? EndCause : EndReason ?? "",
        MatchIdLabels = MatchIdLabels ?? [],
        StopResult = Enum.TryParse<StopResult>(StopResult, out var stop) ? stop
            : StopResult is { Length: > 0 } ? Client.StopResult.Unknown : null,
        StopFailure = StopFailure ?? "",
        StopExitCode = StopExitCode,
        EndedAtExact = EndedAtExact,
        Times = Times ?? new(),
        StoppedAt = Time(StoppedAt),
    };

    private T To<T>(string endpoint) where T : MatchServer, new() => new()
    {
        Name = GameServerName,
        Address = Address ?? "",
        Port = Ports?.FirstOrDefault()?.Port ?? 0,
        Ports = (Ports ?? []).DistinctBy(each => each.Name).ToDictionary(each => each.Name, each => each.Port),
        Addresses = Addresses ?? [],
        NodeName = NodeName ?? "",
        Region = Region ?? "",
        Endpoint = endpoint,
        Counters = Counters ?? [],
    };

    /// <summary>Its state is not a MatchState, because it can be Replaced.</summary>
    public sealed record ServerBody(string? State, string? GameServerName, string? MatchUid, int Generation, string? Nonce);
    public sealed record PortBody(string Name = "", int Port = 0);
    public sealed record ListBody(string[]? Values, int Count, long Capacity);
    public sealed record MetadataBody(Dictionary<string, string>? Labels, Dictionary<string, string>? Annotations);
    public sealed record ErrorInfo(string? Domain, string? Reason, Dictionary<string, string>? Metadata);
}
