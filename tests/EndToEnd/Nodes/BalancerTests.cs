using System.Diagnostics;
using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using OpSync.Codec.OpStack;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Nodes;

/// <summary>Runs HAProxy with the documented configuration in front of two clients.</summary>
public sealed partial class BalancerTests : IDisposable
{
    private readonly TempDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Long]
    [Fact]
    public async Task HAProxy_routes_to_the_other_client_during_a_rolling_restart()
    {
        Skip.UnlessTool("haproxy");
        await using LiveChain sequencer = await LiveChain.StartAsync(_directory.Path);
        Assert.True(RollupConfig.TryRead(await File.ReadAllBytesAsync(sequencer.Rollup, Token), out ChainSpec? chain, out _));
        await using ScriptedEngine a = new(chain), b = new(chain);
        await File.WriteAllTextAsync(InDirectory("jwt.hex"), Convert.ToHexStringLower(a.JwtSecret), Token);
        string[] nodes = [.. new[] { ("node-1", a), ("node-2", b) }.SelectMany((n, i) => new[]
        {
            "--set", $"nodes[{i}].name={n.Item1}", "--set", $"nodes[{i}].engine={n.Item2.Url}",
            "--set", $"nodes[{i}].jwtSecret={InDirectory("jwt.hex")}",
        })];
        await using Service service = await sequencer.FollowAsync(
            InDirectory("service"), ["--set", "chains[0].follow.depth=all", .. nodes]);
        using HttpListener first = Serve("node-1", out string firstAt), second = Serve("node-2", out string secondAt);
        int port = FreePort.Find();
        string page = await File.ReadAllTextAsync(RepositoryRoot.Combine("docs", "guide", "load-balancer.md"), Token)
            + await File.ReadAllTextAsync(RepositoryRoot.Combine("docs", "reference", "load-balancing.md"), Token);
        GroupCollection sections = Configuration().Match(page).Groups;
        (string, string)[] places =
        [
            ("bind :8080", $"bind 127.0.0.1:{port}"), ("hdr Authorization \"Bearer TOKEN\"", "hdr Host localhost"),
            ("10.0.0.5 port 8645", service.EndPoint.Replace(":", " port ", StringComparison.Ordinal)),
            ("10.0.0.21:8545", firstAt), ("10.0.0.22:8545", secondAt),
        ];
        await File.WriteAllTextAsync(
            InDirectory("haproxy.cfg"), places.Aggregate(
                sections["common"].Value + sections["backend"].Value, static (text, place) =>
                    text.Replace(place.Item1, place.Item2, StringComparison.Ordinal)), Token);
        using Process proxy = Process.Start("haproxy", ["-db", "-f", InDirectory("haproxy.cfg")]);
        try
        {
            using HttpClient reader = new() { BaseAddress = new Uri($"http://127.0.0.1:{port}") };
            foreach (string node in (string[])["node-1", "node-2"])
            {
                // Before its first health check, the proxy treats every client as healthy.
                await TestTime.UntilAsync(
                    () => service.Http.GetAsync($"/v1/nodes/{node}/health?maxLag=10", Token), static r => r.IsSuccessStatusCode);
            }

            await UntilAsync(reader, "node-1 node-2");
            string script = $"while [ -e {InDirectory("jwt.hex")} ] && [ ! -e {InDirectory("go")} ]; do sleep 0.1; done";
            Task<Opsync.Result> turn = Opsync.RunAsync(
                "nodes", "turn", "node-1", "--settle", "0s", "--gateway", service.Address, "--", "sh", "-c", script);
            await await Task.WhenAny(turn, UntilAsync(reader, "node-2"));
            if (turn.IsCompleted) (await turn).ExpectExit(0);
            await File.WriteAllTextAsync(InDirectory("go"), "", Token);
            (await turn).ExpectExit(0);
            await UntilAsync(reader, "node-1 node-2");
        }
        finally
        {
            proxy.Kill();
            await proxy.WaitForExitAsync(CancellationToken.None);
        }
    }

    private string InDirectory(string name) => Path.Combine(_directory.Path, name);

    /// <summary>Waits until exactly the given clients respond.</summary>
    private static Task UntilAsync(HttpClient reader, string names) => TestTime.UntilAsync(
        async () =>
        {
            SortedSet<string> answers = [];
            for (int i = 0; i < 6; i++)
            {
                using HttpResponseMessage? answer = await TryAsync(reader);
                answers.Add(answer is null ? "nobody" : await answer.Content.ReadAsStringAsync(Token));
            }

            return string.Join(' ', answers);
        },
        all => all == names, all => $"{all} answer, not {names}.");

    private static async Task<HttpResponseMessage?> TryAsync(HttpClient reader)
    {
        try
        {
            return await reader.GetAsync("/", Token);
        }
        catch (HttpRequestException)
        {
            return null;   // the proxy has not started yet
        }
    }

    /// <summary>Starts a stub client RPC server that responds with its name.</summary>
    private static HttpListener Serve(string name, out string address)
    {
        address = $"127.0.0.1:{FreePort.Find()}";
        HttpListener listener = new() { Prefixes = { $"http://{address}/" } };
        listener.Start();
        _ = Task.Run(async () =>
        {
            while (true) (await listener.AcceptAsync()).Response.Close(Encoding.UTF8.GetBytes(name), willBlock: false);
        });
        return listener;
    }

    /// <summary>The first example up to its backend, and the backend that replaces it.</summary>
    [GeneratedRegex(
        "```haproxy\n(?<common>.*?\n)backend fleet\n.*?```\n(?<backend>backend fleet\n.*?)```", RegexOptions.Singleline)]
    private static partial Regex Configuration();
}
