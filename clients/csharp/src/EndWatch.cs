using System.Runtime.ExceptionServices;
using System.Threading.Channels;

namespace Stadion.Client;

/// <summary>
/// Owns the rounds of one loop, and its checks and lookups. These run in the background, so that one silent region delays no other's ends.
/// They only add events, so nothing needs a lock. A group has at most one check and one set of lookups at a time.
/// A failure keeps its results open, and goes to onError. Only Refusals or an unexpected error makes the loop throw.
/// </summary>
internal sealed class EndWatch(
    Func<CancellationToken, Task<IEnumerable<MatchName>>> open, string ownNamespace, CallContext context, Action<Exception, MatchName>? onError)
{
    private const double RoundMs = 500;

    private readonly Channel<WatchEvent> events = Channel.CreateUnbounded<WatchEvent>();
    private readonly KnownEnds ends = new();
    private readonly Refusals refusals = new(ownNamespace);
    private readonly ReportThrottle throttle = new(Clock.NowMs);
    /// <summary>The groups that have a check in progress, and those that have lookups.</summary>
    private readonly HashSet<Place> checking = [], lookingUp = [];

    private abstract record WatchEvent;
    private sealed record End(Place Place, string MatchUid, Body Body) : WatchEvent;
    private sealed record Problem(Exception Error, MatchName About) : WatchEvent;
    private sealed record Checked(Place Place, MatchCheck Check, CheckResult Result) : WatchEvent;
    private sealed record LookedUp(Place Place) : WatchEvent;
    private sealed record Fatal(Exception Error) : WatchEvent;

    private bool IsStopped => context.Cancellation.IsCancellationRequested;

    /// <summary>Ends without an exception when the context is cancelled.</summary>
    public async IAsyncEnumerable<MatchInfo> RunAsync()
    {
        while (!IsStopped)
        {
            var roundEnd = Clock.NowMs + RoundMs;
            var groups = await ReadGroupsAsync().ConfigureAwait(false);
            if (IsStopped) break;
            StartRound(groups);
            foreach (var end in ends.All().TakeWhile(_ => !IsStopped)) yield return end;
            do
            {
                foreach (var end in TakeEvents().TakeWhile(_ => !IsStopped)) yield return end;
                using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.Cancellation);
                limit.CancelAfter((int)Math.Max(0, Math.Ceiling(roundEnd - Clock.NowMs)));
                await ((Task)events.Reader.WaitToReadAsync(limit.Token).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            } while (!IsStopped && Clock.NowMs < roundEnd);
        }
    }

    private void Tell(WatchEvent next) => events.Writer.TryWrite(next);

    private void Report(Exception error, MatchName about) => Tell(new Problem(error, about));

    /// <summary>A call that fails or hangs names no match.</summary>
    private async Task<Dictionary<Place, MatchGroup>> ReadGroupsAsync()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.Cancellation);
        limit.CancelAfter(TimeSpan.FromMilliseconds(context.TimeoutMs));
        try
        {
            return MatchGroup.ToGroups(await open(limit.Token).WaitAsync(limit.Token).ConfigureAwait(false), ownNamespace, context.Endpoints, Report);
        }
        catch (Exception error)
        {
            Report(limit.IsCancellationRequested ? new TimeoutException($"the open matches were not returned within {context.TimeoutMs} ms") : error, new());
            return [];
        }
    }

    private void StartRound(Dictionary<Place, MatchGroup> groups)
    {
        ends.Prune(groups);
        refusals.Prune(groups.Keys.Select(each => each.Namespace));
        foreach (var group in groups.Values)
            if (ends.UnknownIn(group) is [_, ..] unknown) StartCheck(group, unknown);
        if (refusals.Failure() is { } failure) throw failure;
        if (refusals.NeedsOwnCheck()) StartCheck(new(new("", ownNamespace, ""), null), []);
    }

    private void StartCheck(MatchGroup group, List<string> matchUids) => Start(checking, group.Place, async () =>
    {
        var check = new MatchCheck(group, context, (matchUid, end) => Tell(new End(group.Place, matchUid, end)), Report);
        Tell(new Checked(group.Place, check, await check.RunAsync(matchUids).ConfigureAwait(false)));
    });

    private void StartLookups(Place place, MatchCheck check, string[] missing) => Start(lookingUp, place, async () =>
    {
        await check.LookUpAsync(missing).ConfigureAwait(false);
        Tell(new LookedUp(place));
    });

    /// <summary>Runs the work in the background, unless that of an earlier round still runs.</summary>
    private void Start(HashSet<Place> running, Place place, Func<Task> work)
    {
        if (!running.Add(place)) return;
        _ = Task.Run(async () =>
        {
            try
            {
                await work().ConfigureAwait(false);
            }
            catch (Exception error)
            {
                Tell(new Fatal(error));
            }
        });
    }

    /// <summary>Calls onError, and gives the ends that are new.</summary>
    private IEnumerable<MatchInfo> TakeEvents()
    {
        for (var left = events.Reader.Count; left > 0 && !IsStopped && events.Reader.TryRead(out var next); left--)
        {
            switch (next)
            {
                case End(var place, var matchUid, var body):
                    foreach (var end in ends.Add(place, matchUid, body)) yield return end;
                    break;
                case Problem(var error, var about) when throttle.Admits(error, about, Clock.NowMs):
                    (onError ?? Warn)(error, about);
                    break;
                case Checked(var place, var check, var result):
                    checking.Remove(place);
                    if (result.Missing.Length > 0) StartLookups(place, check, result.Missing);
                    refusals.Record(place.Namespace, result.Failures, Clock.NowMs);
                    break;
                case LookedUp(var place):
                    lookingUp.Remove(place);
                    break;
                case Fatal(var error):
                    ExceptionDispatchInfo.Throw(error);
                    break;
            }
        }
    }

    private static void Warn(Exception error, MatchName about) =>
        Console.Error.WriteLine($"Stadion.Client: EndedMatchesAsync cannot check {about}: {error.Message}");
}
