using System.Diagnostics.CodeAnalysis;

namespace Stadion.Client;

/// <summary>The base class of the client's errors. A cancelled call throws <see cref="OperationCanceledException"/> instead.</summary>
public abstract class AllocatorException(string message) : Exception(message)
{
    /// <summary>The exact cause, such as UNKNOWN_FLEET or WORLD_FULL, if it is known.</summary>
    public string? Reason { get; set; }

    /// <summary>The URL that the error came from.</summary>
    public string? Endpoint { get; set; }

    /// <summary>The cluster that may hold a server, after a multi-cluster request.</summary>
    public string? Cluster { get; set; }

    /// <summary>How long the allocator asked callers to pause.</summary>
    public TimeSpan? RetryAfter { get; set; }

    /// <summary>After a LOAD_TIMEOUT: the launch parameters whose values the game may not accept.</summary>
    public IReadOnlyList<string> Parameters { get; set; } = [];

    public override string Message => Endpoint is null ? base.Message : $"{Endpoint}: {base.Message}";

    internal static AllocatorException ForLostResponse(string message, string endpoint, bool mayHaveWritten) =>
        mayHaveWritten ? new OutcomeUnknownException(message) { Endpoint = endpoint } : new UnavailableException(message) { Endpoint = endpoint };
}

/// <summary>No server matches or loads in time, the world does not exist, or the world or match cannot take the players.</summary>
public sealed class NoServerException(string message) : AllocatorException(message)
{
    /// <summary>The match did not load before the request's deadline.</summary>
    internal bool IsLoading { get; set; }
}

/// <summary>The allocator was too busy until the deadline. Nothing was allocated.</summary>
public sealed class OverloadedException(string message) : AllocatorException(message);

/// <summary>An endpoint could not be reached. Nothing was allocated.</summary>
public sealed class UnavailableException(string message) : AllocatorException(message);

/// <summary>The request or the client's options are wrong, or the endpoint lacks a feature. A repeat fails too.</summary>
public sealed class InvalidRequestException(string message) : AllocatorException(message)
{
    internal static void Check([DoesNotReturnIf(false)] bool holds, string message)
    {
        if (!holds) throw new InvalidRequestException(message);
    }

    /// <summary>The allocator would read an empty name as none, which widens the request.</summary>
    internal static void CheckNames(params (string Field, string? Value)[] names)
    {
        foreach (var (field, value) in names) Check(value != "", $"{field} must not be empty");
    }
}

/// <summary>The token or a certificate was refused, by either side.</summary>
public sealed class NotAuthorizedException(string message) : AllocatorException(message);

/// <summary>The request may have taken effect.</summary>
public sealed class OutcomeUnknownException(string message) : AllocatorException(message);

/// <summary>A confirmation or a join came too late, or the match was ended while it loaded.</summary>
public sealed class ServerEndedException(string message) : AllocatorException(message);

/// <summary>No cluster has the match, or remembers its end.</summary>
public sealed class MatchNotFoundException(string message) : AllocatorException(message);
