using System.Buffers.Text;
using System.Net.WebSockets;
using System.Security.Cryptography;
using System.Text;
using OpSync.Codec.Json;
using OpSync.Gateway.Security;
using OpSync.Gateway.Tests.Kit;
using OpSync.SiloKit;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Gateway.Tests.Security;

/// <summary>JWT validation, with a separate case for each kind of invalid token.</summary>
public sealed class JsonWebTokenTests
{
    private const string Header = """{"alg":"HS256","typ":"JWT"}""";
    private static readonly DateTimeOffset Now = DateTimeOffset.UnixEpoch.AddDays(20_000);
    private static readonly long Seconds = Now.ToUnixTimeSeconds();

    [Theory]
    [InlineData("'iat':0", true)]
    [InlineData("'iat':-59", true)]
    [InlineData("'iat':59", true)]
    [InlineData("'iat':-60", true)]
    [InlineData("'iat':-61", false)]
    [InlineData("'iat':61", false)]
    [InlineData("'iat':-60.5", false)]
    [InlineData("'iat':-0.5", true)]
    [InlineData("", false)]
    [InlineData("'iat':null", false)]
    [InlineData("'iat':'0'", false)]
    [InlineData("'iat':1e999", false)]
    [InlineData("'iat':0,'exp':1", true)]
    [InlineData("'iat':0,'exp':0", false)]
    [InlineData("'iat':0,'exp':-1", false)]
    [InlineData("'iat':0,'exp':99999999", true)]
    [InlineData("'iat':0,'exp':null", false)]
    [InlineData("'iat':0,'exp':'x'", false)]
    [InlineData("'exp':10", false)]
    [InlineData("'iat':-3600,'exp':3600", false)]
    [InlineData("'iat':0,'nbf':0", true)]
    [InlineData("'iat':0,'nbf':5", true)]
    [InlineData("'iat':0,'nbf':6", false)]
    [InlineData("'iat':0,'nbf':-100", true)]
    [InlineData("'iat':0,'nbf':true", false)]
    [InlineData("'iat':0,'sub':'anybody','clv':'geth/1'", true)]
    public void Time_claims_are_enforced(string claims, bool valid)
    {
        Assert.Equal(valid, IsValid(Sign(Header, Claims(claims))));
    }

    [Theory]
    [InlineData("""{"alg":"none"}""")]
    [InlineData("""{"alg":"HS512"}""")]
    [InlineData("""{"alg":"hs256"}""")]
    [InlineData("""{"alg":["HS256"]}""")]
    [InlineData("""{"typ":"JWT"}""")]
    [InlineData("""{"alg":"HS256","crit":["exp"]}""")]
    [InlineData("[]")]
    [InlineData("HS256")]
    [InlineData("")]
    public void Header_with_another_algorithm_or_unsupported_fields_is_invalid(string header)
    {
        Assert.False(IsValid(Sign(header, Claims("'iat':0"))));
    }

    [Theory]
    [InlineData("[1]")]
    [InlineData("{")]
    [InlineData("{\"iat\":{}}")]
    [InlineData("[[[[[[[[[[]]]]]]]]]]")]
    public void Malformed_claims_are_invalid(string claims)
    {
        Assert.False(IsValid(Sign(Header, claims)));
    }

    [Fact]
    public void Modified_unsigned_or_wrongly_signed_JWT_is_invalid()
    {
        string valid = JsonWebToken.Create(TestGateway.JwtSecret, Now);
        Assert.True(IsValid(valid));
        string[] parts = valid.Split('.');
        for (int i = 0; i < valid.Length; i++)
        {
            // The last character of unpadded base64 has unused bits. A strict decoder rejects changes to them too.
            string changed = valid[..i] + (valid[i] == 'A' ? 'B' : 'A') + valid[(i + 1)..];
            Assert.False(IsValid(changed), $"A change at {i} was not noticed.");
        }

        string[] wrong =
        [
            $"{parts[0]}.{parts[1]}", $"{parts[0]}.{parts[1]}.", $"{parts[0]}..{parts[2]}",
            $".{parts[1]}.{parts[2]}", $"{valid}.x", $"{valid}=", $" {valid}",
            valid[..^1], Sign(Header, Claims("'iat':0"), new byte[32]),
        ];
        Assert.All(wrong, text => Assert.False(IsValid(text), text));
    }

    [Fact]
    public void Secret_is_not_accepted_as_a_token_and_a_JWT_is_rejected_without_a_secret()
    {
        FakeTime time = new();
        TokenRegistry registry = new([], TestGateway.JwtSecret, time);
        TokenRegistry plain = new(
            [new GatewayToken("reader", TestGateway.Reader.Hash, GatewayScopes.Read)], null, time);
        string jwt = JsonWebToken.Create(TestGateway.JwtSecret, time.GetUtcNow());

        Assert.Equal(GatewayScopes.All, registry.Find(jwt)!.Scopes);
        Assert.Null(registry.Find(Convert.ToHexStringLower(TestGateway.JwtSecret.Bytes)));
        Assert.Null(plain.Find(jwt));
        Assert.Equal(GatewayScopes.Read, plain.Find(TestGateway.Reader.Token)!.Scopes);
        foreach (string text in (string[])[
            "", " ", TestGateway.Reader.Token + " ", TestGateway.Reader.Token[..^1],
            Convert.ToHexStringLower(TestGateway.Reader.Hash), new string('x', TokenRegistry.TextMax + 1)
        ])
            Assert.Null(plain.Find(text));
        time.Advance(TimeSpan.FromSeconds(61));
        Assert.Null(registry.Find(jwt));
    }

    /// <summary>The client that shares the file was reinstalled. The old secret may be compromised.</summary>
    [Fact]
    public void Registry_created_with_a_new_JWT_secret_rejects_JWTs_signed_with_the_old_one()
    {
        FakeTime time = new();
        JwtSecret next = new(Enumerable.Repeat((byte)9, 32).ToArray());
        TokenRegistry registry = new([], TestGateway.JwtSecret, time);
        Assert.NotNull(registry.Find(JsonWebToken.Create(TestGateway.JwtSecret, time.GetUtcNow())));

        registry = new TokenRegistry([], next, time);
        Assert.NotNull(registry.Find(JsonWebToken.Create(next, time.GetUtcNow())));
        Assert.Null(registry.Find(JsonWebToken.Create(TestGateway.JwtSecret, time.GetUtcNow())));
    }

    [Fact]
    public async Task Expired_JWT_loses_its_stream_events_and_WebSocket_after_a_clock_jump_and_other_JWTs_keep_theirs()
    {
        const string call = """{"jsonrpc":"2.0","id":1,"method":"eth_chainId"}""";
        CancellationToken token = TestContext.Current.CancellationToken;
        ShiftedTime time = new(PatientTime.ForAllWaits);
        FakeChainTip tip = new();
        tip.Grow(1, 3);
        await using TestGateway gateway = await TestGateway.OpenAsync(grains: tip.Over, time: time);
        long hour = time.GetUtcNow().AddHours(1).ToUnixTimeSeconds();
        using SocketClient withoutExpiry = await SocketClient.OpenAsync(gateway, token: Issue(""));
        using SocketClient distant = await SocketClient.OpenAsync(gateway, token: Issue(",\"exp\":1e300"));
        using SocketClient expiring = await SocketClient.OpenAsync(gateway, token: Issue($",\"exp\":{hour}"));
        using HttpClient client = gateway.NewClient((Issue($",\"exp\":{hour}"), []));
        await using Stream blocks = await client.GetStreamAsync("/v1/chains/samples/stream?from=1", token);
        await using Stream events = await client.GetStreamAsync("/v1/events", token);
        Assert.NotNull((await expiring.CallAsync(call))["result"]);

        time.SkipWall(TimeSpan.FromHours(1));

        foreach (Stream body in (Stream[])[blocks, events])
            await Assert.ThrowsAnyAsync<IOException>(() => body.CopyToAsync(Stream.Null, token).WaitAsync(TestTime.Max, token));
        await Assert.ThrowsAsync<WebSocketException>(() => expiring.ReadAsync().WaitAsync(TestTime.Max, token));
        Assert.NotNull((await withoutExpiry.CallAsync(call))["result"]);
        Assert.NotNull((await distant.CallAsync(call))["result"]);

        string Issue(string claims) => Sign(Header, $$"""{"iat":{{time.GetUtcNow().ToUnixTimeSeconds()}}{{claims}} }""");
    }

    private static bool IsValid(string text) => JsonWebToken.IsValid(text, TestGateway.JwtSecret, Now);

    /// <summary>Builds claims with times relative to the test clock: 'iat':-5 is 5 seconds ago.</summary>
    private static string Claims(string text) => "{" + System.Text.RegularExpressions.Regex.Replace(
        text.Replace('\'', '"'), """("(?:iat|exp|nbf)":)(-?[\d.]+)(?=,|$)""",
        m => m.Groups[1].Value
            + (Seconds + decimal.Parse(m.Groups[2].Value, System.Globalization.CultureInfo.InvariantCulture))
                .ToString(System.Globalization.CultureInfo.InvariantCulture)) + "}";

    private static string Sign(string header, string claims, byte[]? secret = null)
    {
        string text = Base64Url.EncodeToString(Encoding.UTF8.GetBytes(header))
            + "." + Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims));
        return text + "."
            + Base64Url.EncodeToString(HMACSHA256.HashData(secret ?? TestGateway.JwtSecret.Bytes, Encoding.ASCII.GetBytes(text)));
    }
}
