using System.Text.Json.Nodes;
using Answer = (Stadion.Client.Body Body, Stadion.Client.Endpoint Endpoint);

namespace Stadion.Client;

/// <summary>
/// Owns the requests and the waits of one join. It asks one endpoint at a time, and only one that its JoinState allows.
/// It records every lost request there, so that no two clusters hold the seats. It fails with that state's error.
/// </summary>
internal sealed class JoinCall(MatchCall call, CallContext context, double deadline)
{
    /// <summary>The allocator holds a request for a loading match. This paces the repeats if it does not.</summary>
    private const double MinLoadRepeatMs = 100;

    private readonly JoinState state = new(call, context);

    private double RemainingMs => Math.Max(1, deadline - Clock.NowMs);

    /// <summary>Name is the request without its seats. Own is the server that this client got for the ID.</summary>
    public static async Task<Answer> JoinAsync(JsonObject name, bool isExact, Seats seats, CallContext context, KnownServer? own)
    {
        var (deadline, request) = (Clock.NowMs + context.TimeoutMs, name.DeepClone().AsObject());
        (request["players"], request["list"], request["holdSeconds"]) = (Json.ToNode(seats.Players), seats.List, Plan.Seconds(seats.Hold));
        var asGiven = new MatchCall("join", request, context) { IsExact = isExact };
        if (!asGiven.AsksAll) return await new JoinCall(asGiven, context, deadline).RunAsync().ConfigureAwait(false);
        // Separate clusters do not know each other's servers, and each would seat the players on its own.
        var gone = new Dictionary<string, AllocatorException>();
        while (true)
        {
            var lookup = new MatchCall("resolve", name, context with { TimeoutMs = deadline - Clock.NowMs });
            var (found, endpoint) = await lookup.RunAsync(own).ConfigureAwait(false);
            var matchUid = found.Servers?.FirstOrDefault(each => each.State == "Running" && each.GameServerName == found.GameServerName)?.MatchUid;
            // Only a join tells an ended match from an unknown one, and from one in a silent cluster behind a URL.
            if (matchUid is null) return await new JoinCall(asGiven, context, deadline).RunAsync().ConfigureAwait(false);
            if (gone.TryGetValue(matchUid, out var refusal)) throw refusal;
            var exact = request.DeepClone().AsObject();
            (exact["gameServerName"], exact["matchUid"]) = (found.GameServerName, matchUid);
            var there = context with { Endpoints = [endpoint] };
            try
            {
                return await new JoinCall(new("join", exact, there) { IsExact = true }, there, deadline).RunAsync().ConfigureAwait(false);
            }
            catch (AllocatorException error) when (JoinState.IsGone(error))
            {
                // The server may just have been replaced.
                gone[matchUid] = error;
            }
        }
    }

    private async Task<Answer> RunAsync()
    {
        for (var round = 0; state.Candidates().Count > 0; round++)
        {
            if (round > 0 && !await context.Budget.PauseAsync(round, state.LastErrors(), deadline, context.Cancellation).ConfigureAwait(false)) break;
            foreach (var endpoint in context.Endpoints) _ = endpoint.RecheckAsync();
            foreach (var endpoint in state.Candidates())
            {
                // An earlier reply in this round may have ruled it out.
                if (!state.MayAsk(endpoint)) continue;
                var outcome = await AttemptAsync(endpoint, round).ConfigureAwait(false);
                if (outcome is Body body)
                {
                    context.Budget.Earn();
                    return (body, endpoint);
                }
                state.Record(endpoint, (AllocatorException)outcome);
            }
        }
        throw state.Failure();
    }

    /// <summary>Repeats the request while the match loads, and once if its connection may have been stale.</summary>
    private async Task<object> AttemptAsync(Endpoint endpoint, int round)
    {
        var isLastChance = round > 0 && state.Candidates().Count == 1;
        var limitMs = isLastChance ? RemainingMs : Math.Min(RemainingMs / 2, Call.FirstAttemptMs * Math.Pow(2, round));
        for (var hasRepeated = false; ;)
        {
            var started = Clock.NowMs;
            var outcome = await call.AskAsync(endpoint, started + limitMs).ConfigureAwait(false);
            var elapsedMs = Clock.NowMs - started;
            if (outcome is NoServerException { IsLoading: true } && RemainingMs >= Call.FairTimeoutMs)
            {
                await Task.Delay((int)Math.Max(0, MinLoadRepeatMs - elapsedMs), context.Cancellation).ConfigureAwait(false);
                limitMs = Math.Min(RemainingMs, Call.FirstAttemptMs);
            }
            else if (outcome is OutcomeUnknownException lost && !hasRepeated && elapsedMs < limitMs / 2)
            {
                state.Record(endpoint, lost);
                (hasRepeated, limitMs) = (true, Math.Min(RemainingMs, limitMs));
            }
            else
            {
                if (MatchCall.IsUnreachable(outcome) && context.TimeoutMs >= Call.FairTimeoutMs) endpoint.MarkDown(started);
                return outcome;
            }
        }
    }
}
