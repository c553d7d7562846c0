using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json;
using OpSync.Silo.Http;
using OpSync.SiloKit;
using OpSync.Sync.Chains;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Silo.Tests.Http;

/// <summary>Name resolution and connection setup, and the errors when they fail.</summary>
public sealed class OutboundHttpHandlerTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Unresponsive_address_falls_back_to_the_next_one()
    {
        Skip.UnlessLoopbackAliases();
        using NamedServer server = new("127.0.0.1", 0, "there");
        using BlackholePort deaf = new("127.0.0.2", server.Port);
        using JsonRpcClient rpc = Client(PatientTime.Instance, "127.0.0.2", "127.0.0.1");
        Assert.Equal(("there", null), await AskAsync(rpc, $"http://client.example:{server.Port}"));
    }

    [Fact]
    public async Task DNS_change_is_followed_even_while_the_old_host_still_responds()
    {
        Skip.UnlessLoopbackAliases();
        FakeTime time = new();
        string[] addresses = ["127.0.0.1"];
        using NamedServer old = new("127.0.0.1", 0, "old"), next = new("127.0.0.2", old.Port, "new");
        using JsonRpcClient rpc = new(
            time, handler: new OutboundHttpHandler(time, resolve: (_, _) => Task.FromResult(Parse(addresses))));
        Assert.Equal("old", (await AskAsync(rpc, $"http://client.example:{old.Port}")).Result);
        addresses = ["127.0.0.2"];
        time.Advance(TimeSpan.FromSeconds(3));

        // The next call triggers a DNS lookup without waiting for it.
        await TestTime.UntilAsync(() => AskAsync(rpc, $"http://client.example:{old.Port}"), static a => a.Result == "new");

        // While resolution fails, the existing connection is kept.
        addresses = [];
        time.Advance(TimeSpan.FromSeconds(3));
        for (int i = 0; i < 3; i++)
            Assert.Equal("new", (await AskAsync(rpc, $"http://client.example:{old.Port}")).Result);

        addresses = ["127.0.0.1"];
        time.Advance(TimeSpan.FromSeconds(30));
        await TestTime.UntilAsync(() => AskAsync(rpc, $"http://client.example:{old.Port}"), static a => a.Result == "old");
    }

    [Theory]
    [InlineData("http")]
    [InlineData("ws")]
    public async Task Connect_timeout_is_reported_as_unreachable_instead_of_as_a_slow_response(string scheme)
    {
        FakeTime time = new();
        using BlackholePort deaf = new("127.0.0.1", 0);
        using JsonRpcClient rpc = Client(time, "127.0.0.1");
        CallProblem problem = await FailAsync(rpc, time, $"{scheme}://client.example:{deaf.Port}");
        Assert.Equal(CallFault.Unreachable, problem.Fault);
        Assert.Contains("a firewall drops the packets", problem.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Unresponsive_DNS_server_is_reported()
    {
        FakeTime time = new();
        using JsonRpcClient rpc = new(
            time, handler: new OutboundHttpHandler(time, resolve: static (_, _) => new TaskCompletionSource<IPAddress[]>().Task));
        CallProblem problem = await FailAsync(rpc, time, "http://client.example:1");
        Assert.Equal(CallFault.Unreachable, problem.Fault);
        Assert.Contains("the DNS server did not respond", problem.Text, StringComparison.Ordinal);
    }

    /// <summary>Simulates a dead DNS server that is listed before a working one.</summary>
    [Fact]
    public async Task Late_DNS_response_is_used_for_the_next_call()
    {
        FakeTime time = new();
        TaskCompletionSource<IPAddress[]> answer = new();
        using NamedServer server = new("127.0.0.1", 0, "there");
        using JsonRpcClient rpc = new(time, handler: new OutboundHttpHandler(time, resolve: (_, _) => answer.Task));
        string url = $"http://client.example:{server.Port}";
        Assert.Contains("the DNS server did not respond", (await FailAsync(rpc, time, url)).Text, StringComparison.Ordinal);
        answer.SetResult(Parse("127.0.0.1"));
        Assert.Equal("there", (await AskAsync(rpc, url)).Result);
    }

    [Theory]
    [InlineData(-60, -1, "the server certificate expired on ")]
    [InlineData(1, 60, "the server certificate is not valid before ")]
    [InlineData(-1, 300, "signed by an untrusted authority")]
    [InlineData(-60, -1, "the server certificate expired on ", "wss")]
    public async Task Certificate_error_is_reported_with_its_cause(int begins, int ends, string expected, string scheme = "https")
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        using X509Certificate2 certificate = NamedServer.Certificate(now.AddDays(begins), now.AddDays(ends));
        using NamedServer server = new("127.0.0.1", 0, "there", certificate);
        using JsonRpcClient rpc = Client(PatientTime.Instance, "127.0.0.1");
        (_, CallProblem? problem) = await AskAsync(rpc, $"{scheme}://client.example:{server.Port}");
        Assert.Contains(expected, problem!.Text, StringComparison.Ordinal);
        Assert.Equal(CallFault.Unreachable, problem.Fault);
    }

    [Theory]
    [InlineData(-300, 29, true)]
    [InlineData(-300, 40, false)]
    [InlineData(-60, 29, false)]   // a 90-day certificate is renewed automatically at about this time
    [InlineData(-80, 10, true)]
    [InlineData(-300, -1, true)]
    public async Task Certificate_is_listed_as_expiring_within_a_threshold_that_depends_on_its_lifetime(
        int begins, int ends, bool isReported)
    {
        DateTimeOffset now = TimeProvider.System.GetUtcNow();
        CertificateExpiryTracker tracker = new(PatientTime.Instance);
        using X509Certificate2 certificate = NamedServer.Certificate(now.AddDays(begins), now.AddDays(ends));
        using NamedServer server = new("127.0.0.1", 0, "there", certificate);
        using JsonRpcClient rpc = new(PatientTime.Instance, handler: new OutboundHttpHandler(
            PatientTime.Instance, tracker, static (_, _) => Task.FromResult(Parse("127.0.0.1"))));
        await AskAsync(rpc, $"https://client.example:{server.Port}");
        Assert.Equal(isReported ? ["client.example"] : [], tracker.Expiring.Select(static e => e.Whose));
    }

    /// <summary>Simulates replicas behind one host name, one of which was not renewed.</summary>
    [Fact]
    public void Expiring_certificate_is_not_masked_by_a_newer_one_of_the_same_host_while_still_seen()
    {
        FakeTime time = new(TimeProvider.System.GetUtcNow());
        CertificateExpiryTracker tracker = new(time);
        DateTimeOffset now = time.GetUtcNow();
        using X509Certificate2 old = NamedServer.Certificate(now.AddDays(-300), now.AddDays(3));
        using X509Certificate2 renewed = NamedServer.Certificate(now, now.AddDays(300));
        for (int i = 0; i < 3; i++)
        {
            tracker.Record("replicas", old);
            time.Advance(TimeSpan.FromMinutes(5));
            tracker.Record("replicas", renewed);
            Assert.Single(tracker.Expiring);
        }

        time.Advance(TimeSpan.FromMinutes(5));
        tracker.Record("replicas", renewed);
        Assert.Empty(tracker.Expiring);
    }

    private static JsonRpcClient Client(TimeProvider time, params string[] addresses) =>
        new(time, handler: new OutboundHttpHandler(time, resolve: (_, _) => Task.FromResult(Parse(addresses))));

    private static IPAddress[] Parse(params string[] addresses) => [.. addresses.Select(IPAddress.Parse)];

    private static async Task<(string? Result, CallProblem? Problem)> AskAsync(JsonRpcClient rpc, string url)
    {
        (JsonElement result, CallProblem? problem) = await rpc.CallAsync(
            new SourceEndpoint(new Uri(url), SourceKind.Execution, []), "web3_clientVersion", "[]", JsonValueKind.String, Token);
        return (problem is null ? result.GetString() : null, problem);
    }

    /// <summary>Advances the clock until the call fails.</summary>
    private static async Task<CallProblem> FailAsync(JsonRpcClient rpc, FakeTime time, string url)
    {
        Task<(string?, CallProblem? Problem)> call = AskAsync(rpc, url);
        await time.WhenArmedAsync(2, Token);   // the response timeout and the connect timeout
        time.Advance(AddressRace.ConnectTimeout);
        return (await call).Problem!;
    }
}
