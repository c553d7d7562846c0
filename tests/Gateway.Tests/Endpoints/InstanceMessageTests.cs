using System.Net;
using System.Text.Json;
using OpSync.Contracts.Monitoring;
using OpSync.Gateway.Tests.Kit;
using Xunit;

namespace OpSync.Gateway.Tests.Endpoints;

/// <summary>Messages that other OpSync processes send or read, possibly of another version.</summary>
public sealed class InstanceMessageTests
{
    [Fact]
    public async Task HA_pair_or_rolling_restart_message_with_missing_or_null_JSON_fields_returns_400()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        const string rest = """ "run":"x","told":[],"verdict":"" """, turn = """ "turn":{"out":[],"alone":[]} """;
        await PostAsync("""{"run":"x"}""", HttpStatusCode.BadRequest);
        await PostAsync($$"""{ {{rest}}, "decisions":[], "turn":{} }""", HttpStatusCode.BadRequest);
        await PostAsync($$"""{ {{rest}}, "decisions":null, {{turn}} }""", HttpStatusCode.BadRequest);
        await PostAsync($$"""{ {{rest}}, "decisions":[], "turn":{"out":null,"alone":[]} }""", HttpStatusCode.BadRequest);
        await PostAsync($$"""{ {{rest}}, "decisions":[null], {{turn}} }""", HttpStatusCode.BadRequest);
        await PostAsync($$"""{ {{rest}}, "decisions":[], {{turn}} }""", HttpStatusCode.Conflict);   // valid, but there is no pair
        await gateway.PostAsync("/v1/fleet/turn/step", """{"command":"x"}""", HttpStatusCode.BadRequest);
        await gateway.PostAsync("/v1/fleet/turn/step", """{"command":"x","scripts":null}""", HttpStatusCode.BadRequest);
        await gateway.PostAsync("/v1/fleet/turn", """{"command":null}""", HttpStatusCode.BadRequest);

        Task PostAsync(string body, HttpStatusCode expected) => gateway.PostAsync("/v1/fleet/pair", body, expected);
    }

    [Fact]
    public async Task HA_pair_message_of_a_later_version_may_have_unknown_members()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        const string message = """
            { "later": 1, "run": "x", "told": [], "verdict": "", "turn": { "later": 1, "out": [], "alone": [] },
              "decisions": [ { "later": 1, "key": "node/a", "value": "v", "own": 1, "others": 0,
                               "setup": { "later": 1, "chainId": 10, "kind": 0, "url": "http://a/" } } ] }
            """;

        await gateway.PostAsync("/v1/fleet/pair", message, HttpStatusCode.Conflict);   // valid, but there is no pair
    }

    [Theory]
    [InlineData("""{"run":"x"}""", HttpStatusCode.BadRequest)]
    [InlineData("""{"run":"x","sentAt":1,"clients":[null]}""", HttpStatusCode.BadRequest)]
    [InlineData("""{"run":"x","sentAt":1,"clients":[],"later":1}""", HttpStatusCode.Conflict)]   // valid, but there is no pair
    public async Task Heartbeat_must_be_complete_and_may_have_unknown_members(string body, HttpStatusCode expected)
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();

        await gateway.PostAsync("/v1/fleet/pair/heartbeat", body, expected);
    }

    [Theory]
    [InlineData("well", "Any future wording.", HealthState.Well, "Healthy.")]
    [InlineData("catchingUp", "Catching up: 9 blocks.", HealthState.CatchingUp, "Catching up: 9 blocks.")]
    public void Health_state_is_read_from_the_state_field(string state, string text, HealthState expected, string displayed)
    {
        HealthSummary health = JsonSerializer.Deserialize<HealthSummary>(
            $$"""{"ok":true,"state":"{{state}}","text":"{{text}}","count":0,"troubles":[]}""", JsonSerializerOptions.Web)!;
        Assert.Equal((expected, displayed), (health.State, health.Text));
    }
}
