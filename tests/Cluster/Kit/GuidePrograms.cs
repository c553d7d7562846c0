using System.Reflection;
using OpSync.Client;
using OpSync.TestKit;
using Xunit;

namespace OpSync.Cluster.Kit;

/// <summary>Builds the guide's programs in a directory outside the solution.</summary>
internal sealed class GuidePrograms : IDisposable
{
    private readonly TempDirectory _temp = new();

    /// <summary>The packed client is the only package source, so the build fails if it has a dependency.</summary>
    /// <returns>The command that runs the program.</returns>
    public async Task<string> BuildCSharpAsync(string code)
    {
        string configuration = typeof(OpSyncClient).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        await RunAsync(
            RepositoryRoot.Directory, "dotnet", "pack", "src/Client", "-c", configuration, "--no-build", "-o", _temp["feed"],
            "--disable-build-servers");

        string project = Directory.CreateDirectory(_temp["follow"]).FullName;
        await File.WriteAllTextAsync(Path.Combine(project, "Program.cs"), code);

        // The user's package cache could have an older build of the same version.
        await File.WriteAllTextAsync(Path.Combine(project, "follow.csproj"), $"""
            <Project Sdk="Microsoft.NET.Sdk">
              <PropertyGroup>
                <OutputType>Exe</OutputType>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
                <TreatWarningsAsErrors>true</TreatWarningsAsErrors>
                <UseAppHost>false</UseAppHost>
                <RunAnalyzers>false</RunAnalyzers>
                <NuGetAudit>false</NuGetAudit>
                <RestorePackagesPath>{_temp["packages"]}</RestorePackagesPath>
              </PropertyGroup>
              <ItemGroup>
                <PackageReference Include="OpSync.Client" Version="*" />
              </ItemGroup>
            </Project>
            """);
        await RunAsync(project, "dotnet", "build", "--source", _temp["feed"], "-o", "out", "--disable-build-servers");
        return $"dotnet '{project}/out/follow.dll'";
    }

    /// <summary>Checks the types, which Node.js ignores.</summary>
    /// <returns>The path of the program.</returns>
    public async Task<string> CheckTypeScriptAsync(string code)
    {
        string packages = await JsEnvironment.RequireAsync("typescript", "Cluster");
        await File.WriteAllTextAsync(_temp["indexer.mts"], code);
        await RunAsync(
            packages, "node", "node_modules/typescript/bin/tsc", "--strict", "--skipLibCheck", "--target", "esnext",
            "--lib", "esnext", "--module", "nodenext", "--types", "node", "--noEmit", _temp["indexer.mts"]);
        return _temp["indexer.mts"];
    }

    public void Dispose() => _temp.Dispose();

    private static async Task RunAsync(string directory, string program, params string[] arguments)
    {
        (int exitCode, string output) = await JsEnvironment.RunAsync(program, arguments, directory).WaitAsync(TestTime.Max);
        Assert.True(exitCode == 0, $"{program} {string.Join(' ', arguments)} exited with {exitCode}: {output}");
    }
}
