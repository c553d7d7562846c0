using System.Text.RegularExpressions;
using OpSync.Conventions.Sources;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Conventions.Documents;

/// <summary>A proxy that is configured from the manual passes every call to a trusted source.</summary>
public sealed partial class SourceMethodTests
{
    [Fact]
    public void Allowlist_for_proxyd_has_every_optimism_method_that_is_called_on_a_source()
    {
        string manual = File.ReadAllText(RepositoryRoot.Combine("docs", "guide", "chains.md"));
        string section = manual.Split("### op-supernodes behind proxyd")[1].Split("\n#")[0];
        string[] methods =
        [
            .. SourceTree.CSharp("src").Where(static f => f.Parts.Contains("Heads"))
                .SelectMany(static f => Method().Matches(f.Text)).Select(static m => m.Groups[1].Value),
        ];

        Assert.Contains("optimism_syncStatus", methods);
        Assert.All(methods, method => Assert.Contains($"`{method}`", section, StringComparison.Ordinal));
    }

    [GeneratedRegex("\"(optimism_[A-Za-z0-9]+)\"")]
    private static partial Regex Method();
}
