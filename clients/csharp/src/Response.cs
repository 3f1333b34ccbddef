using System.Diagnostics.CodeAnalysis;
using System.Text.Json;

namespace Stadion.Client;

/// <summary>Reads one of the allocator's responses.</summary>
internal sealed class Response(int status, TimeSpan? retryAfter, string? features, string text, Func<string, string> redact)
{
    private const string NoServer = "there is no available GameServer to allocate";
    private const string NoPolicy = "no multi-cluster allocation policy is specified";
    private const string KeyReused = "the match has a server from a different request: repeat that one, set Replaces, or use a world to add players";
    private const int AlreadyExists = 6, ResourceExhausted = 8, Aborted = 10, Unimplemented = 12, Invalid = 422;

    public int Status => status;
    public string? Features => features;

    /// <summary>Null unless the body is a JSON object of this shape.</summary>
    public Body? Body { get; } = Parse(text);

    [MemberNotNullWhen(true, nameof(Body))]
    public bool HasServer => status == 200 && Body?.GameServerName is { Length: > 0 };

    /// <summary>The error for any response that has no server.</summary>
    public AllocatorException ToError(string endpoint)
    {
        var info = Body?.Details?.FirstOrDefault(each => each?.Domain == "stadion.dev");
        var (reason, cluster) = (info?.Reason, info?.Metadata?.GetValueOrDefault("cluster"));
        // An allocator can be set to report "no server" with any status, or as an empty result.
        var message = Body?.Message ?? (status == 200 && Body is not null ? NoServer : $"unexpected response: HTTP {status}");
        // The cluster that the key is pinned to has responded, and has no server for it.
        // With UNAVAILABLE, it is a silent one that may have the match. The call reports that once its wait is over.
        var isEmpty = cluster is not null && message == NoServer;
        if (isEmpty && reason != "UNAVAILABLE") reason = "NO_SERVER";
        var shown = redact(info?.Metadata?.GetValueOrDefault("message") ?? (reason == "KEY_REUSED" ? KeyReused : message));
        AllocatorException error = (isEmpty ? "NO_SERVER" : reason) switch
        {
            "NO_SERVER" or "WORLD_FULL" or "WORLD_UNAVAILABLE" or "WORLD_NOT_FOUND" or "LOAD_TIMEOUT" => new NoServerException(shown),
            "OVERLOADED" or "CONTENTION" => new OverloadedException(shown),
            "UNAVAILABLE" => new UnavailableException(shown),
            "INVALID_REQUEST" or "UNKNOWN_NAMESPACE" or "UNKNOWN_FLEET" or "UNKNOWN_REGION" or "WORLD_IN_OTHER_FLEET" or "BAD_POLICY"
                or "KEY_REUSED" or "KEYS_UNAVAILABLE" or "SERVER_SHARED" => new InvalidRequestException(shown),
            "OUTCOME_UNKNOWN" => new OutcomeUnknownException(shown),
            "SERVER_ENDED" => new ServerEndedException(shown),
            "MATCH_NOT_FOUND" => new MatchNotFoundException(shown),
            // Agones and proxies give no reason.
            _ => (status, Body?.Code, message) switch
            {
                (_, _, NoPolicy) => new InvalidRequestException(shown),
                (_, _, NoServer) or (429, ResourceExhausted, _) => new NoServerException(shown),
                (_, Aborted, _) or (429, _, _) => new OverloadedException(shown),
                (503, _, _) when message.StartsWith("too many ", StringComparison.Ordinal) => new OverloadedException(shown),
                (401 or 403, _, _) => new NotAuthorizedException(shown),
                (_, Invalid or AlreadyExists or Unimplemented, _) => new InvalidRequestException(shown),
                _ when status is >= 300 and < 500 and not (408 or 499) => new InvalidRequestException(shown),
                _ => new OutcomeUnknownException(shown),
            },
        };
        (error.Reason, error.Endpoint, error.Cluster, error.RetryAfter) = (reason, endpoint, cluster, retryAfter);
        error.Parameters = info?.Metadata?.GetValueOrDefault("parameters")?.Split(',') ?? [];
        return error;
    }

    private static Body? Parse(string text)
    {
        try
        {
            return JsonSerializer.Deserialize(text, JsonTypes.Default.Body);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
