using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;

/// <summary>Reason is the allocator's, such as NO_SERVER. After OUTCOME_UNKNOWN, repeat the call to find the server.</summary>
public sealed class AllocatorException(string reason, string detail) : Exception($"{reason}: {detail}")
{
    public string Reason => reason;
}

/// <summary>Allocates from Stadion, with .NET 8 or later. Not for Agones, where a repeat takes a second server.</summary>
public sealed class Allocator(HttpClient http, Uri url, string token)
{
    /// <summary>If the request has waitSeconds, give a timeout of over twice that.</summary>
    public async Task<JsonNode> AllocateAsync(string matchId, string json, TimeSpan timeout, CancellationToken cancel = default)
    {
        if (url.Scheme != "https" && !url.IsLoopback)
            throw new InvalidOperationException("a token needs an https URL, except on loopback");
        var target = Regex.Replace(url.GetLeftPart(UriPartial.Path), "/(gameserverallocation)?$", "") + "/gameserverallocation?fieldValidation=Strict";
        var clock = Stopwatch.StartNew();
        var key = Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(matchId)));
        var (mayHaveServer, replacements) = (false, 0);
        for (var attempt = 0; ; attempt++)
        {
            // The first attempt leaves time for a repeat.
            var limitMs = Math.Max(2, (int)(timeout - clock.Elapsed).TotalMilliseconds / (attempt == 0 ? 2 : 1));
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
            limit.CancelAfter(limitMs);
            using var request = new HttpRequestMessage(HttpMethod.Post, target);
            request.Headers.Authorization = new("Bearer", token);
            if (http.DefaultRequestHeaders.UserAgent.Count == 0) request.Headers.Add("User-Agent", "stadion-client");
            request.Headers.Add("Idempotency-Key", $"{key}-{replacements}");
            request.Headers.Add("Grpc-Timeout", $"{limitMs * 9L / 10}m");
            request.Content = new StringContent(json, Encoding.UTF8, "application/json");
            string reason = "OUTCOME_UNKNOWN", detail;
            var pause = TimeSpan.FromMilliseconds(Random.Shared.Next(Math.Min(1000, 100 << Math.Min(attempt, 4))));
            try
            {
                using var response = await http.SendAsync(request, limit.Token);
                detail = await response.Content.ReadAsStringAsync(limit.Token);
                if (response.IsSuccessStatusCode && !response.Headers.Contains("Stadion-Reason") && JsonNode.Parse(detail) is { } server)
                {
                    if ((bool?)server["ended"] != true) return server;
                    // The match's server has ended, and only a new key gets another.
                    replacements++;
                    continue;
                }
                if (response.Headers.TryGetValues("Stadion-Reason", out var reasons)) reason = reasons.First();
                if (reason is not ("OVERLOADED" or "CONTENTION" or "UNAVAILABLE" or "OUTCOME_UNKNOWN"))
                    throw new AllocatorException(reason, detail);
                pause += response.Headers.RetryAfter?.Delta ?? TimeSpan.Zero;
            }
            catch (Exception error) when (error is HttpRequestException or OperationCanceledException)
            {
                cancel.ThrowIfCancellationRequested();
                detail = error.Message;
            }
            mayHaveServer |= reason == "OUTCOME_UNKNOWN";
            if (clock.Elapsed + pause + TimeSpan.FromMilliseconds(250) > timeout)
                throw new AllocatorException(mayHaveServer ? "OUTCOME_UNKNOWN" : reason, detail);
            await Task.Delay(pause, cancel);
        }
    }
}
