using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Stadion.Client;

/// <summary>Reads one of the allocator's responses.</summary>
internal sealed class Response(int status, TimeSpan? retryAfter, string? features, string text, Func<string, string> redact)
{
    private const string NoServer = "there is no available GameServer to allocate";
    private const string NoPolicy = "no multi-cluster allocation policy is specified";
    private const string KeyReused = "the match has a server from a different request: repeat that one, set Replaces, or use a world to add players";
    private const int AlreadyExists = 6, ResourceExhausted = 8, Aborted = 10, Unimplemented = 12, Invalid = 422;

    private readonly Lazy<Body?> body = new(() => Parse(text, JsonTypes.Default.Body));

    public int Status => status;
    public string? Features => features;

    /// <summary>Null unless the body is a JSON object of this shape.</summary>
    public Body? Body => body.Value;

    /// <summary>The body of a successful check.</summary>
    public Body AsCheck() => new() { Check = Parse(text, JsonTypes.Default.CheckBody) };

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
        // Agones and proxies give no reason.
        var error = ForReason(isEmpty ? "NO_SERVER" : reason, shown) ?? (status, Body?.Code, message) switch
        {
            (_, _, NoPolicy) => new InvalidRequestException(shown),
            (_, _, NoServer) or (429, ResourceExhausted, _) => new NoServerException(shown),
            (_, Aborted, _) or (429, _, _) => new OverloadedException(shown),
            (503, _, _) when message.StartsWith("too many ", StringComparison.Ordinal) => new OverloadedException(shown),
            (401 or 403, _, _) => new NotAuthorizedException(shown),
            (_, Invalid or AlreadyExists or Unimplemented, _) => new InvalidRequestException(shown),
            _ when status is >= 300 and < 500 and not (408 or 499) => new InvalidRequestException(shown),
            _ => new OutcomeUnknownException(shown),
        };
        if (error is NoServerException refusal) refusal.IsLoading = reason == "MATCH_UNAVAILABLE" && info?.Metadata?.GetValueOrDefault("state") == "Loading";
        (error.Reason, error.Endpoint, error.Cluster, error.RetryAfter) = (reason, endpoint, cluster, retryAfter);
        error.Parameters = info?.Metadata?.GetValueOrDefault("parameters")?.Split(',') ?? [];
        return error;
    }

    public static AllocatorException? ForReason(string? reason, string message) => reason switch
    {
        "NO_SERVER" or "WORLD_FULL" or "WORLD_UNAVAILABLE" or "WORLD_NOT_FOUND" or "MATCH_FULL" or "MATCH_UNAVAILABLE" or "LOAD_TIMEOUT"
            => new NoServerException(message),
        "OVERLOADED" or "CONTENTION" => new OverloadedException(message),
        "UNAVAILABLE" => new UnavailableException(message),
        "INVALID_REQUEST" or "UNKNOWN_NAMESPACE" or "UNKNOWN_FLEET" or "UNKNOWN_REGION" or "WORLD_IN_OTHER_FLEET" or "BAD_POLICY"
            or "KEY_REUSED" or "KEYS_UNAVAILABLE" or "SERVER_SHARED" => new InvalidRequestException(message),
        "OUTCOME_UNKNOWN" => new OutcomeUnknownException(message),
        "SERVER_ENDED" => new ServerEndedException(message),
        "MATCH_NOT_FOUND" => new MatchNotFoundException(message),
        _ => null,
    };

    private static T? Parse<T>(string text, JsonTypeInfo<T> type) where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(text, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
