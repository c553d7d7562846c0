using System.Text.Json.Nodes;
using OpSync.ProcessKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.EndToEnd.Fetching;

/// <summary>The demo does what it says, with every kind of peer.</summary>
[Long]
public sealed class DemoTests
{
    [Theory]
    [InlineData("small", 400, 4)]
    [InlineData("huge", 20, 1)]
    public async Task Demo_fills_verifies_and_serves_on(string profile, int blocks, int peers)
    {
        JsonObject json = (await Opsync.RunApartAsync(
            "demo", "--profile", profile, "--blocks", $"{blocks}", "--peers", $"{peers}", "--json")).ExpectExit(0).Json;

        Assert.True((bool)json["ok"]!);
        Assert.Equal(blocks, (long)json["verified"]!);
        Assert.Equal("complete", (string?)json["sync"]!["result"]);
        Assert.True((long)json["nextPeerQuarantined"]! > 0);   // a block may come twice
        JsonArray roles = json["roles"]!.AsArray();
        Assert.Equal(peers, roles.Count);
        for (int i = 0; i < peers; i++)
        {
            JsonNode peer = json["sync"]!["peers"]![i]!;
            if ((string?)roles[i] == "lying")
            {
                // What it gives after others gave the same heights is not looked at, and nothing of it earns a mark.
                Assert.Equal(0, (long)peer["ok"]!);
                Assert.True((double)peer["score"]! <= 0);
                continue;
            }

            Assert.Equal(0, (long)peer["rejected"]! + (long)peer["malformed"]!);
        }
    }
}
