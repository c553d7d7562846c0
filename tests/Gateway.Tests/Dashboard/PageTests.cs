using System.Net;
using System.Net.Http.Headers;
using System.Text.RegularExpressions;
using OpSync.Contracts.Monitoring;
using OpSync.Gateway.Dashboard;
using OpSync.Gateway.Tests.Kit;
using Xunit;

namespace OpSync.Gateway.Tests.Dashboard;

/// <summary>The dashboard's static files. Its behavior in a browser is tested separately.</summary>
public sealed partial class PageTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Dashboard_is_public_and_its_content_security_policy_allows_only_its_own_files()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using HttpClient anonymous = gateway.NewClient();

        foreach (string path in DashboardAssets.All.Keys.Select(n => "/page/" + n).Prepend("/"))
        {
            using HttpResponseMessage response = await anonymous.GetAsync(path, Token);
            Assert.Equal(HttpStatusCode.OK, response.StatusCode);
            string policy = Assert.Single(response.Headers.GetValues("Content-Security-Policy"));
            Assert.StartsWith("default-src 'none'; script-src 'self'; style-src 'self';", policy, StringComparison.Ordinal);
            Assert.DoesNotContain("unsafe", policy, StringComparison.Ordinal);
            Assert.Contains("frame-ancestors 'none'", policy, StringComparison.Ordinal);
            Assert.Contains("trusted-types 'none'", policy, StringComparison.Ordinal);
            Assert.Equal("nosniff", Assert.Single(response.Headers.GetValues("X-Content-Type-Options")));
            Assert.True(response.Headers.CacheControl!.NoCache);
        }
    }

    [Fact]
    public async Task Unchanged_file_returns_304_and_an_unknown_file_returns_404()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();
        using HttpResponseMessage first = await gateway.Client.GetAsync("/", Token);
        EntityTagHeaderValue tag = first.Headers.ETag!;

        using HttpRequestMessage again = new(HttpMethod.Get, "/");
        again.Headers.IfNoneMatch.Add(tag);
        using HttpResponseMessage second = await gateway.Client.SendAsync(again, Token);

        Assert.Equal(HttpStatusCode.NotModified, second.StatusCode);
        Assert.Equal("no-such-file", (string)(await gateway.GetAsync("/page/secret.js", HttpStatusCode.NotFound))["code"]!);
    }

    [Fact]
    public async Task Every_incident_code_has_a_runbook_that_names_it()
    {
        TestGateway gateway = await SharedTestGateway.GetAsync();

        foreach (string code in Conditions.All.Select(static c => c.Code))
        {
            string runbook = await gateway.Client.GetStringAsync($"/page/runbook-{code}", Token);
            Assert.Contains($"- `{code}`", runbook, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Dashboard_references_only_its_own_files_and_has_no_inline_code()
    {
        string index = Text(DashboardAssets.Index);
        string[] named = [.. Reference().Matches(index).Select(m => m.Groups[1].Value)];
        Assert.NotEmpty(named);
        Assert.All(
            named.Where(n => n.StartsWith("page/", StringComparison.Ordinal)),
            n => Assert.True(DashboardAssets.All.ContainsKey(n["page/".Length..]), n));
        Assert.DoesNotContain(" style=", index, StringComparison.Ordinal);
        Assert.DoesNotContain(" onclick=", index, StringComparison.Ordinal);
        foreach (string name in DashboardAssets.All.Keys.Where(n => n.EndsWith(".js", StringComparison.Ordinal)))
        {
            string script = Text(name);
            Assert.DoesNotContain("innerHTML", script, StringComparison.Ordinal);
            Assert.All(Import().Matches(script), m => Assert.True(DashboardAssets.All.ContainsKey(m.Groups[1].Value), m.Value));
        }

        // The node address in the form is only a placeholder.
        Assert.All(DashboardAssets.All.Keys.Where(n => n != "icon.svg"), n => Assert.DoesNotContain(
            "://",
            Text(n).Replace("http://www.w3.org/2000/svg", "").Replace("http://10.0.0.21:8551", ""),
            StringComparison.Ordinal));
    }

    private static string Text(string name) => System.Text.Encoding.UTF8.GetString(DashboardAssets.All[name].Bytes);

    [GeneratedRegex("(?:src|href)=\"([^\"#]+)\"")]
    private static partial Regex Reference();

    [GeneratedRegex(@"from '\./([^']+)'")]
    private static partial Regex Import();
}
