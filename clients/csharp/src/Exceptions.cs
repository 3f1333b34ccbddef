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

    public override string Message => Endpoint is null ? base.Message : $"{Endpoint}: {base.Message}";
}

/// <summary>No server matches, or the world does not exist or cannot take the players.</summary>
public sealed class NoServerException(string message) : AllocatorException(message);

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
}

/// <summary>The token or a certificate was refused, by either side.</summary>
public sealed class NotAuthorizedException(string message) : AllocatorException(message);

/// <summary>The request may have taken effect.</summary>
public sealed class OutcomeUnknownException(string message) : AllocatorException(message);

/// <summary>A confirmation came too late: the claim has expired or the server has ended.</summary>
public sealed class ServerEndedException(string message) : AllocatorException(message);
