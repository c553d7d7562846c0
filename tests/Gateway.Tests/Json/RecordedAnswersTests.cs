using System.Text;
using System.Text.RegularExpressions;
using OpSync.Gateway.Streaming.Listing;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Json;

/// <summary>
/// Snapshot test of the REST API's exact JSON: fields, their order, and whether they are null or omitted. The CLI prints the same
/// JSON. OPSYNC_WRITE_DOCS=1 regenerates the snapshot.
/// </summary>
public sealed partial class RecordedAnswersTests
{
    private const string Chain = $"/v1/chains/{TestGateway.ChainName}", Peer = $"/v1/peers/{StubGrains.Peer}";

    /// <summary>Number of events that these stub grains produce.</summary>
    private const int ExpectedEvents = 9;

    private static readonly string Range = $"/v1/ranges/{TestChain.Id}-{StubGrains.Full}";

    private static readonly string[] Requests =
    [
        "GET /v1/status", "GET /v1/chains", $"GET {Chain}", $"GET {Chain}/anchors",
        $"POST {Chain}/anchors {{\"number\":4,\"hash\":\"{TestChain.Right.HashAt(4)}\"}}",
        $"GET {Chain}/store", $"POST {Chain}/prune {{\"below\":2}}",
        "GET /v1/ranges", $"GET {Range}", $"GET /v1/ranges/{TestChain.Id}-{StubGrains.Bare}",
        $"POST /v1/ranges {TestGateway.RangeBody(4, 103)}",
        $"POST {Range}/pause", $"POST {Range}/resume", $"DELETE {Range}",
        $"GET {Chain}/states", $"GET {Chain}/states/{TestChain.Right.HashAt(2)}", $"POST {Chain}/states {{\"block\":\"safe\"}}",
        "GET /v1/peers", $"GET {Peer}", $"POST {Peer}/block", $"POST {Peer}/unblock",
        $"POST {Peer}/protect", $"POST {Peer}/unprotect",
        $"POST /v1/peers {{\"chain\":\"{TestGateway.ChainName}\",\"address\":\"/ip4/10.0.0.7/tcp/9222/p2p/{StubGrains.Peer}\"}}",
        "GET /v1/blocked", "POST /v1/blocked {\"network\":\"192.0.2.7\"}",
        "GET /v1/nodes", "GET /v1/nodes/engine-1", "GET /v1/nodes/node-2",
        "POST /v1/nodes/node-2/pause", "POST /v1/nodes/node-2/resume",
        $"POST /v1/nodes {{\"name\":\"node-2\",\"chain\":\"{TestGateway.ChainName}\",\"opNode\":\"http://10.0.0.2:9545\"}}",
        "POST /v1/nodes/node-2/pause?seconds=60&why=disks", "POST /v1/nodes/node-2/pause?seconds=0",
        "POST /v1/fleet/pause?seconds=60&why=disks", "POST /v1/fleet/resume",
        "GET /v1/fleet/turn", "POST /v1/fleet/turn {\"command\":\"c\"}", "POST /v1/fleet/turn {\"command\":\"c\",\"atOnce\":0}",
        "POST /v1/fleet/turn/step {\"command\":\"c\",\"scripts\":{\"a\":null,\"b\":0}}",
        "POST /v1/nodes/node-2/drain", "POST /v1/nodes/node-2/undrain", "POST /v1/nodes/missing/drain",
        "GET /v1/nodes/engine-1/health?format=json", "GET /v1/nodes/node-2/health?format=json",
        "GET /v1/streams", $"DELETE /v1/streams/{StubGrains.Full}", "DELETE /v1/streams/0192",
        "GET /v1/incidents", $"GET {Chain}/history",
        "GET /healthz", "GET /readyz", "GET /readyz/reads", $"GET {Chain}x",
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Responses_and_events_match_the_snapshot()
    {
        string path = RepositoryRoot.Combine("tests", "Vectors", "rest", "answers.txt");
        await using TestGateway gateway =
            await TestGateway.OpenAsync(grains: StubGrains.Over, services: ClusterStreamDirectory.AddTo);
        List<string> lines = [];
        foreach (string[] request in Requests.Select(static r => r.Split(' ', 3)))
        {
            using HttpRequestMessage message = new(new HttpMethod(request[0]), request[1]);
            if (request is [_, _, var body]) message.Content = new StringContent(body, Encoding.UTF8, "application/json");
            using HttpResponseMessage response = await gateway.Client.SendAsync(message, Token);
            lines.Add($"{request[0]} {request[1]} {(int)response.StatusCode}");
            lines.Add(await response.Content.ReadAsStringAsync(Token));
        }

        using StreamReader events = new(await gateway.Client.GetStreamAsync("/v1/events", Token));
        for (int eventCount = 0; eventCount <= ExpectedEvents;)
        {
            string line = (await events.ReadLineAsync(Token).AsTask().WaitAsync(TestTime.Max, Token))!;
            if (line.StartsWith("event: ", StringComparison.Ordinal)) lines.Add(line);
            if (!line.StartsWith("data: ", StringComparison.Ordinal)) continue;
            lines.Add(line["data: ".Length..]);
            eventCount++;
        }

        string[] now =
        [
            .. lines.Select(static l => Clock().Replace(
                l, static m => m.Groups[1].Value + (m.Groups[2].Length > 0 ? "\"2026-12-01T09:00:00+00:00\"" : "1"))),
        ];
        if (Environment.GetEnvironmentVariable("OPSYNC_WRITE_DOCS") == "1") await File.WriteAllLinesAsync(path, now, Token);
        Assert.Equal(await File.ReadAllLinesAsync(path, Token), now);
    }

    /// <summary>Matches the time-dependent values.</summary>
    [GeneratedRegex("""("now":|"uptimeSeconds":|"unsafe":\{[^}]*\},"from":\d+,"missing":\d+,"lag":)(?:(")[^"]*"|[\d.]+)""")]
    private static partial Regex Clock();
}
