namespace OpSync.Sync.Tests.Peers;

public class EndpointKeyTests
{
    [Theory]
    [InlineData("https://rpc.example", "rpc:rpc.example")]
    [InlineData("https://RPC.example:8443/", "rpc:rpc.example:8443")]
    [InlineData("ws://[::1]:8546", "rpc:[::1]:8546")]
    [InlineData("http://münchen.example/", "rpc:xn--mnchen-3ya.example")]
    public void Endpoint_is_identified_by_its_host(string url, string name)
    {
        PeerKey key = EndpointKey.Of(new Uri(url));
        Assert.Equal(name, key.Value);
        Assert.True(EndpointKey.Is(key.Value));
    }

    [Fact]
    public void API_keys_in_a_url_distinguish_endpoints_without_appearing_in_their_names()
    {
        string[] urls =
        [
            "https://rpc.example/v2/secret", "https://rpc.example/v2/other", "https://rpc.example/?key=secret",
            "https://secret@rpc.example/", "https://rpc.example/",
        ];
        string[] names = Array.ConvertAll(urls, static u => EndpointKey.Of(new Uri(u)).Value);
        Assert.Equal(5, names.Distinct().Count());
        Assert.All(names, static n => Assert.True(EndpointKey.Is(n) && !n.Contains("secret", StringComparison.Ordinal), n));
    }

    [Theory]
    [InlineData("")]
    [InlineData("rpc:")]
    [InlineData("rpc:a/b")]
    [InlineData("rpc:a b")]
    [InlineData("16Uiu2HAmBKi9hSYuxivxXuH5uevR33a273SPSwKqf1Wkcz3wPv4a")]
    public void Malformed_keys_and_peer_IDs_are_not_endpoint_keys(string text) => Assert.False(EndpointKey.Is(text));
}
