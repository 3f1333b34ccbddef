using UnrealBuildTool;

public class Agones : ModuleRules
{
	public Agones(ReadOnlyTargetRules Target) : base(Target)
	{
		PCHUsage = PCHUsageMode.UseExplicitOrSharedPCHs;
		PublicDependencyModuleNames.AddRange(new[] { "Core", "CoreUObject", "Engine" });
		// Public, because games written for Agones inherit these from its plugin.
		PublicDependencyModuleNames.AddRange(new[] { "HTTP", "Json", "JsonUtilities", "WebSockets" });
	}
}
