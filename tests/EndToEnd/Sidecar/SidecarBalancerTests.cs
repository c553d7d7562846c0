using System.Diagnostics;
using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Sidecar;

/// <summary>Runs HAProxy with the documented configuration in front of three clients and their sidecars.</summary>
public sealed class SidecarBalancerTests(ITestOutputHelper output) : IDisposable
{
    private const int MaxLag = 5;
    private const string Diagnostics = "  http-response set-header Node %s\n  http-response set-header Up %[nbsrv(fleet)]";

    /// <summary>Head age at which the sidecars and HAProxy would have removed a stalled replica.</summary>
    private static readonly TimeSpan Outdated = TimeSpan.FromSeconds(MaxLag + 5);

    private readonly TempDirectory _directory = new();
    private readonly HttpClient _users = new() { BaseAddress = new Uri($"http://127.0.0.1:{FreePort.Find()}") };
    private readonly string _gateway = $"127.0.0.1:{FreePort.Find()}";
    private SidecarReplica[] _replicas = [];
    private string _serversUp = "";

    public void Dispose()
    {
        _users.Dispose();
        _directory.Dispose();
    }

    [Full(Part.Program)]
    [Fact]
    public async Task HAProxy_uses_only_replicas_that_serve_and_fails_no_request_during_each_outage()
    {
        Skip.UnlessTool("haproxy");
        Skip.Unless(PostgresServer.Obstacle is null, PostgresServer.Obstacle ?? "");
        await using PostgresServer postgres = await PostgresServer.StartAsync();
        string database = await postgres.CreateDatabaseAsync();
        await using LiveChain chain = await LiveChain.StartAsync(_directory.Path);
        await using SidecarReplica a = new(chain.CreateReplica()), b = new(chain.CreateReplica()), c = new(chain.CreateReplica());
        _replicas = [a, b, c];
        await using Service first = await StartServiceAsync(chain, database);
        await Task.WhenAll(_replicas.Select((r, i) => r.StartAsync(
            "--gateway", $"http://{_gateway}", "--node", "other-name", "--node", $"node-{i + 1}", "--max-lag", $"{MaxLag}s")));
        foreach (SidecarReplica replica in _replicas) await TestTime.UntilAsync(() => replica.PassesAsync("/readyz"), p => p);
        using Process proxy = await StartProxyAsync();
        try
        {
            await TestTime.UntilAsync(IsProxyUpAsync, static isUp => isUp);
            await SendUntilAsync(() => _replicas.All(r => r.Engine.Head + 1 >= chain.Head));
            await UntilServedByAsync("node-1 node-2 node-3");

            a.Rpc.IsUp = false;
            await UntilServedByAsync("node-2 node-3");
            a.Rpc.IsUp = true;
            await UntilServedByAsync("node-1 node-2 node-3");

            c.Engine.IsStuck = true;
            await SendUntilAsync(() => a.Engine.Head > c.Engine.Head + MaxLag + 1);
            await UntilServedByAsync("node-1 node-2");
            await AssertReportsOwnHeadsAsync(c, first);

            await first.StopAsync();
            await SendUntilAsync(AreHeadsOutdated, excluded: "node-3");
            Task<Service> restart = StartServiceAsync(chain, database);
            Task traffic = SendUntilAsync(() => restart.IsCompleted, excluded: "node-3");
            await using Service second = await restart;
            await traffic;
            await SendUntilAsync(() => Math.Min(a.Engine.Head, b.Engine.Head) + 1 >= chain.Head);
            await UntilServedByAsync("node-1 node-2");

            await postgres.StopAsync();
            ulong end = chain.Head + (ulong)Outdated.TotalSeconds;
            await SendUntilAsync(() => chain.Head >= end, excluded: "node-3");
            await postgres.StartAgainAsync();

            await chain.HaltAsync();
            await SendUntilAsync(AreHeadsOutdated, excluded: "node-3");
            await UntilServedByAsync("node-1 node-2");

            await TestTime.UntilAsync(
                () => Opsync.RunAsync("nodes", "drain", "node-1", "--gateway", second.Address), static r => r.ExitCode == 0);
            await UntilServedByAsync("node-2");
        }
        finally
        {
            proxy.Kill();
            await proxy.WaitForExitAsync();
            foreach (Service sidecar in _replicas.Select(static r => r.Sidecar))
            {
                await sidecar.KillAsync();
                output.WriteLine(await sidecar.Errors);
            }
        }

        bool AreHeadsOutdated() => TimeProvider.System.GetUtcNow() - chain.Spec.TimeOf(a.Engine.Head) > Outdated;
    }

    private static async Task AssertReportsOwnHeadsAsync(SidecarReplica stalled, Service service)
    {
        JsonNode status = await stalled.UntilStatusAsync();
        Assert.Equal(stalled.Engine.Head, (ulong)status["unsafe_l2"]!["number"]!);
        foreach (string head in (string[])["unsafe", "safe", "finalized"])
        {
            await TestTime.UntilAsync(
                () => service.Http.GetStringAsync("/metrics"),
                text => text.Contains($"opsync_node_head_{head}{{", StringComparison.Ordinal));
        }

        Assert.Matches(
            $"opsync_node_head_unsafe.*node-3.*}} {stalled.Engine.Head}\\b", await service.Http.GetStringAsync("/metrics"));
    }

    private async Task<Service> StartServiceAsync(LiveChain chain, string database)
    {
        await File.WriteAllTextAsync(_directory["jwt.hex"], Convert.ToHexStringLower(chain.Client.JwtSecret));
        IEnumerable<string> nodes = _replicas.SelectMany((r, i) => new[]
        {
            "--set", $"nodes[{i}].name=node-{i + 1}", "--set", $"nodes[{i}].engine={r.Engine.Url}",
            "--set", $"nodes[{i}].jwtSecret={_directory["jwt.hex"]}", "--set", $"nodes[{i}].driver=opsync",
        });
        return await chain.FollowAsync(
            _directory["service"],
            ["--postgres", database, "--http-listen", _gateway, "--source", $"{chain.SourceUrl}", .. nodes]);
    }

    private async Task<Process> StartProxyAsync()
    {
        string page = await File.ReadAllTextAsync(RepositoryRoot.Combine("docs", "guide", "load-balancing.md"));
        string config = page.Split("```haproxy\n")[1].Split("```")[0].Replace(
            "bind :8080", $"bind {_users.BaseAddress!.Authority}\n{Diagnostics}", StringComparison.Ordinal)
            .Replace("replica-", "node-", StringComparison.Ordinal);
        foreach ((int i, SidecarReplica replica) in _replicas.Index())
        {
            string server = $"{replica.Rpc.Url.Authority} port {new Uri(replica.Sidecar.Address).Port}";
            config = config.Replace($"10.0.0.2{i + 1}:8545", server, StringComparison.Ordinal);
        }

        Assert.DoesNotContain("10.0.0.", config, StringComparison.Ordinal);
        await File.WriteAllTextAsync(_directory["haproxy.cfg"], config);
        return Process.Start("haproxy", ["-db", "-f", _directory["haproxy.cfg"]]);
    }

    private async Task<bool> IsProxyUpAsync()
    {
        try
        {
            await SendAsync();
            return true;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    /// <summary>Also requires that HAProxy has removed the other nodes, because its retries hide a closed port.</summary>
    private async Task UntilServedByAsync(string nodes) => await TestTime.UntilAsync(
        SendAsync, actual => actual == nodes && _serversUp == $"{nodes.Split(' ').Length}",
        actual => $"Served by {actual} with {_serversUp} servers up, expected {nodes}.");

    private async Task SendUntilAsync(Func<bool> isDone, string? excluded = null) => await TestTime.UntilAsync(SendAsync, nodes =>
    {
        if (excluded is not null) Assert.DoesNotContain(excluded, nodes, StringComparison.Ordinal);
        return isDone();
    });

    /// <summary>Sends a round of requests and liveness probes, none of which may fail. Returns the nodes that served.</summary>
    private async Task<string> SendAsync()
    {
        SortedSet<string> nodes = [];
        foreach (SidecarReplica replica in _replicas.Concat(_replicas))
        {
            using StringContent call = new("""{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber","params":[]}""");
            using HttpResponseMessage response = await _users.PostAsync("/", call);
            Assert.True(response.IsSuccessStatusCode, $"A request failed with {response.StatusCode}.");
            nodes.UnionWith(response.Headers.GetValues("Node"));
            _serversUp = response.Headers.GetValues("Up").Single();
            Assert.True(await replica.PassesAsync("/livez"));
        }

        return string.Join(' ', nodes);
    }
}
