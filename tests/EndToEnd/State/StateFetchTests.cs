using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.State;

/// <summary><c>opsync state fetch</c> from a service that has the state that geth dumped of a recorded block.</summary>
public sealed class StateFetchTests
{
    [Long]
    [Fact]
    public async Task State_of_another_service_is_fetched_and_verified()
    {
        using TempDirectory temp = new();
        await DevnetStore.MakeAsync(temp["giving"]);
        await DevnetStore.MakeAsync(temp["taking"]);
        string[] block = ["--block", DevnetBlocks.Anchor];
        (await Opsync.RunAsync(["state", "import", DevnetDump.File, .. block, "--data-dir", temp["giving"]])).ExpectExit(0);
        await using Server server = await Server.StartAsync("--data-dir", temp["giving"]);

        string[] where = ["--data-dir", temp["taking"], "--json"];
        (await Opsync.RunAsync(["state", "fetch", "--block", "safe", "--peer", server.Address, .. where])).ExpectExit(2);
        Opsync.Result fetch = await Opsync.RunAsync(["state", "fetch", .. block, "--peer", server.Address, .. where]);
        JsonNode fetched = fetch.ExpectExit(0).Json;
        Assert.Equal(("complete", 1.0), ((string?)fetched["state"], (double)fetched["share"]!));
        JsonNode verified = (await Opsync.RunAsync(["state", "verify", .. where])).ExpectExit(0).Json["states"]![0]!;
        Assert.Equal((424, 521), ((int)verified["accounts"]!, (int)verified["slots"]!));
    }
}
